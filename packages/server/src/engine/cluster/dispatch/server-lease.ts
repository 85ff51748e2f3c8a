/**
 * This server's own lease: a row of `baton.server` that it renews, by default each second. If the renewals stop, another server declares
 * this one dead, and detaches its workers. Each renewal also tells this server whether it is the leader, is drained, or has other servers
 * beside it.
 */
import { SERVER_LEASE_MS_DEFAULT, SERVER_RENEWALS_PER_LEASE } from "../../../base/limits.ts";
import type { Database, Db } from "../../../db/db.ts";
import { isUnavailable } from "../../../db/errors.ts";
import type { LeaseTerms } from "../../workers/domain/worker-hello.ts";
import { SteadyClock } from "../../workers/domain/steady-clock.ts";
import type { Lineage } from "../store/lineage.ts";
import {
  leaseSettingsGet,
  serverRenew,
  serverStart,
  serverStop,
  type Renewal,
  type StoredLeases,
} from "../store/server.ts";
import { adoptLineage, followLineage, type Restore } from "../transactions/lineage.ts";

export interface ServerIdentity {
  readonly name: string;
  readonly version: string;
}

export interface ServerAddresses {
  /** `host:port` */
  readonly grpcAddress: string | undefined;
  /** `http://host:port` */
  readonly httpAddress: string | undefined;
}

export class ServerLease implements LeaseTerms {
  readonly steadyClock: SteadyClock;
  readonly #db: Database;
  readonly #identity: ServerIdentity;
  readonly #now: () => number;
  #lineage: Lineage;
  #id: number;
  #renewedAtMs: number;
  #renewal: Renewal | undefined;
  #stored: StoredLeases;
  #addresses: ServerAddresses = { grpcAddress: undefined, httpAddress: undefined };

  /** Registers this server in the cluster. If the database was restored, it first begins a new epoch, and calls `onRestored`. */
  static async take(
    db: Database,
    identity: ServerIdentity,
    now: () => number,
    onRestored?: () => void,
  ): Promise<ServerLease> {
    const lineage = await adoptLineage(db);
    if (lineage.isNew) onRestored?.();
    const stored = await leaseSettingsGet(db);
    const sentAtMs = now();
    const id = await serverStart(db, identity.name, identity.version);
    return new ServerLease(db, identity, now, lineage, id, sentAtMs, stored);
  }

  private constructor(
    db: Database,
    identity: ServerIdentity,
    now: () => number,
    lineage: Lineage,
    id: number,
    renewedAtMs: number,
    stored: StoredLeases,
  ) {
    this.#db = db;
    this.#identity = identity;
    this.#now = now;
    this.#lineage = lineage;
    this.#id = id;
    this.#renewedAtMs = renewedAtMs;
    this.#stored = stored;
    this.steadyClock = new SteadyClock(now, this);
  }

  /** The id of this server's row. It changes each time that the server is declared dead and rejoins. */
  get id(): number {
    return this.#id;
  }

  get serverLeaseMs(): number {
    return this.#stored.server_lease_ms;
  }

  get workerLeaseMs(): number {
    return this.#stored.worker_lease_ms;
  }

  /**
   * How long this server relies on a renewal. It is at most the default lease, even if the cluster has set a longer one: a new row has the
   * default, and an offline migration judges every server by it.
   */
  get trustedMs(): number {
    return Math.min(this.serverLeaseMs, SERVER_LEASE_MS_DEFAULT);
  }

  get renewalIntervalMs(): number {
    return this.trustedMs / SERVER_RENEWALS_PER_LEASE;
  }

  get renewedAgoMs(): number {
    return this.#now() - this.#renewedAtMs;
  }

  /**
   * Whether the last renewal is recent enough that no other server can have declared this one dead. The exception is a forward jump of the
   * database's clock, which can shorten a lease by half: see lease-watch.ts.
   */
  get isValid(): boolean {
    return this.renewedAgoMs < this.trustedMs;
  }

  /** See {@link Lineage.epoch}. */
  get epoch(): number {
    return this.#lineage.epoch;
  }

  get hasOthers(): boolean {
    return (this.#renewal?.other_count ?? 0) > 0;
  }

  /** Whether another server is alive and not draining, and so could take this one's workers. */
  get hasSuccessor(): boolean {
    return this.#renewal?.has_successor === true;
  }

  /**
   * Whether this server performs the cluster-wide duties. A leader that cannot renew its lease stops by itself. Otherwise a server that is
   * cut off would still report itself as the leader beside its successor. After a leader has died, there is none for some seconds.
   */
  get isLeader(): boolean {
    return typeof this.#renewal?.term === "number" && this.isValid;
  }

  /** Whether it is drained: it is to have no workers. */
  get isDraining(): boolean {
    return this.#renewal?.is_draining === true;
  }

  /** Whether a server of the same name was there first, and is alive. */
  get hasNamesake(): boolean {
    return this.#renewal?.has_namesake === true;
  }

  /** Where this server listens for HTTP; undefined until it does. */
  get httpAddress(): string | undefined {
    return this.#addresses.httpAddress;
  }

  /** Tells the others where this server listens, from the next renewal on. */
  announce(addresses: ServerAddresses): void {
    this.#addresses = addresses;
  }

  /**
   * Renews it.
   *
   * @param isClosed whether a drain turns new workers away
   * @returns false when this server was declared dead
   */
  async renew(isClosed = false): Promise<boolean> {
    const sentAtMs = this.#now();
    const [renewal] = await serverRenew(this.#db, this.#id, {
      ...this.#addresses,
      nowMs: Date.now(),
      originId: this.#lineage.originId,
      leaseMs: this.trustedMs,
      isClosed,
    });
    if (renewal === undefined) return false;
    // The lease counts from when the renewal was sent. Counted from a slow response, it would last longer here than the other servers
    // allow.
    this.#renewedAtMs = sentAtMs;
    this.steadyClock.renewed();
    this.#renewal = renewal;
    this.#stored = renewal;
    return true;
  }

  /** Checks whether the database behind a connection has lost commits since this server started. @returns the kind of restore, if so */
  async findRestore(connection: Db): Promise<Restore | undefined> {
    const found = await followLineage(connection, {
      ...this.#lineage,
      serverId: this.#id,
      renewalCount: this.#renewal?.renewal_count ?? 0,
      isSynchronous: this.#renewal?.is_synchronous === true,
    });
    if (typeof found === "string") return found;
    this.#lineage = { ...this.#lineage, timeline: found.timeline };
    return undefined;
  }

  /** Registers this server under a new id, after it was declared dead. A drained server stays drained. */
  async retake(): Promise<void> {
    const sentAtMs = this.#now();
    this.#id = await serverStart(this.#db, this.#identity.name, this.#identity.version, this.#id);
    // The new row is not the leader, and has no renewals. The next renewal replaces these values anyway. But if a database connection
    // opened before that, `findRestore` would find fewer renewals than the old count, and all servers would stop for a restore that never
    // happened.
    this.#renewal &&= { ...this.#renewal, term: null, renewal_count: 0 };
    this.#renewedAtMs = sentAtMs;
  }

  /** Records that this server has stopped, and detaches its workers. If the database is unavailable, the lease simply expires. */
  async giveUp(extraLeaseMs = 0): Promise<void> {
    await serverStop(this.#db, this.#id, extraLeaseMs).catch((error: unknown) => {
      if (!isUnavailable(error)) throw error;
    });
  }
}

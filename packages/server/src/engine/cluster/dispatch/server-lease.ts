/** This server's own lease: a row that it renews. A server that finds it not renewed declares the server dead. */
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

  /** Books the start of this server. */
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

  /** Another one after each time it was lost. */
  get id(): number {
    return this.#id;
  }

  get serverLeaseMs(): number {
    return this.#stored.server_lease_ms;
  }

  get workerLeaseMs(): number {
    return this.#stored.worker_lease_ms;
  }

  /** At most the default: a new row has that, and older servers judge every server by it. */
  get trustedMs(): number {
    return Math.min(this.serverLeaseMs, SERVER_LEASE_MS_DEFAULT);
  }

  get renewalIntervalMs(): number {
    return this.trustedMs / SERVER_RENEWALS_PER_LEASE;
  }

  get renewedAgoMs(): number {
    return this.#now() - this.#renewedAtMs;
  }

  /** Whether the database has renewed it lately. */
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

  /**
   * Whether this server does what one of them must, and answers for all. Never two at a time, and none for some seconds after
   * the leader has died.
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

  /** Renews it. @returns false when this server was declared dead */
  async renew(): Promise<boolean> {
    const sentAtMs = this.#now();
    const [renewal] = await serverRenew(this.#db, this.#id, {
      ...this.#addresses,
      nowMs: Date.now(),
      originId: this.#lineage.originId,
      leaseMs: this.trustedMs,
    });
    if (renewal === undefined) return false;
    this.#renewedAtMs = sentAtMs;
    this.steadyClock.renewed();
    this.#renewal = renewal;
    this.#stored = renewal;
    return true;
  }

  /** How the database behind a connection was restored since this server started, if it was. */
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

  /** Books a new start after the lease was lost. A drained server stays drained. */
  async retake(): Promise<void> {
    const sentAtMs = this.#now();
    this.#id = await serverStart(this.#db, this.#identity.name, this.#identity.version, this.#id);
    this.#renewal &&= { ...this.#renewal, term: null, renewal_count: 0 };
    this.#renewedAtMs = sentAtMs;
  }

  /** Books the end of this server: its workers' leases run from now. With its database away it just ends by itself. */
  async giveUp(extraLeaseMs = 0): Promise<void> {
    await serverStop(this.#db, this.#id, extraLeaseMs).catch((error: unknown) => {
      if (!isUnavailable(error)) throw error;
    });
  }
}

/** This server's own lease: a row that it renews. A server that finds it not renewed declares the server dead. */
import { SERVER_DEAD_MS } from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import { isUnavailable } from "../../../db/errors.ts";
import {
  originAdopt,
  serverRenew,
  serverStart,
  serverStop,
  type Renewal,
} from "../../store/server.ts";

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

export class ServerLease {
  readonly #db: Database;
  readonly #identity: ServerIdentity;
  readonly #now: () => number;
  readonly #originId: string;
  #id: number;
  #renewedAtMs: number;
  #renewal: Renewal | undefined;
  #addresses: ServerAddresses = { grpcAddress: undefined, httpAddress: undefined };

  /** Books the start of this server. */
  static async take(
    db: Database,
    identity: ServerIdentity,
    now: () => number,
  ): Promise<ServerLease> {
    const originId = await originAdopt(db);
    const sentAtMs = now();
    const id = await serverStart(db, identity.name, identity.version);
    return new ServerLease(db, identity, now, originId, id, sentAtMs);
  }

  private constructor(
    db: Database,
    identity: ServerIdentity,
    now: () => number,
    originId: string,
    id: number,
    renewedAtMs: number,
  ) {
    this.#db = db;
    this.#identity = identity;
    this.#now = now;
    this.#originId = originId;
    this.#id = id;
    this.#renewedAtMs = renewedAtMs;
  }

  /** Another one after each time it was lost. */
  get id(): number {
    return this.#id;
  }

  /** Milliseconds since the last renewal that is known to have succeeded was sent. */
  get renewedAgoMs(): number {
    return this.#now() - this.#renewedAtMs;
  }

  /** Whether the database has renewed it lately. */
  get isValid(): boolean {
    return this.renewedAgoMs < SERVER_DEAD_MS;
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
      originId: this.#originId,
    });
    if (renewal === undefined) return false;
    this.#renewedAtMs = sentAtMs;
    this.#renewal = renewal;
    return true;
  }

  /** Whether the database was restored from a dump since this server started. Its caches are wrong then. */
  async wasRestored(): Promise<boolean> {
    return (await originAdopt(this.#db)) !== this.#originId;
  }

  /** Books a new start after the lease was lost. A drained server stays drained. */
  async retake(): Promise<void> {
    const sentAtMs = this.#now();
    this.#id = await serverStart(this.#db, this.#identity.name, this.#identity.version, this.#id);
    this.#renewal &&= { ...this.#renewal, term: null };
    this.#renewedAtMs = sentAtMs;
  }

  /** Books the end of this server: its workers' leases run from now. With its database away it just ends by itself. */
  async giveUp(): Promise<void> {
    await serverStop(this.#db, this.#id).catch((error: unknown) => {
      if (!isUnavailable(error)) throw error;
    });
  }
}

/**
 * One replica of an application that embeds Baton (ADR 22). At most `serversMax` replicas run a server, and each of them holds an advisory
 * lock, its seat. A replica without a seat forwards its sockets to one that has a seat, and is that server's guest.
 *
 * Under a low connection limit, a replica also forwards while seats are free. That must not keep it from starting. So this smaller limit
 * counts only servers of its own release, which have all that its worker needs, and it takes a seat after all if it cannot reach them.
 */
import { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { aborted } from "node:util";

import { connectPrivately } from "@baton/sdk/internal";
import type pg from "pg";
import type { Logger } from "pino";

import { reasonOf } from "../base/error-reason.ts";
import { AppError } from "../base/errors.ts";
import { runEvery } from "../base/loop.ts";
import type { Config } from "../config/config.ts";
import { openDatabase } from "../db/db.ts";
import { isFull } from "../db/errors.ts";
import { lastMigration } from "../db/migrate.ts";
import type { Seat } from "../db/server-pools.ts";
import { areForeignKeys, ForeignGuests } from "./foreign-guests.ts";
import type { Sockets } from "./protocol.ts";
import { roomWithin, type Room } from "./room.ts";
import {
  connectionLimit,
  hasOutbox,
  isRestoring,
  peerKeysPut,
  peerList,
  peerPut,
  SEAT_TIMEOUT_MS,
  seatTake,
  ticketPut,
  ticketRedeem,
  type Peer,
} from "./store/seat.ts";
import { acceptGuests, forwardTo, makeKeyPair, type GuestDoor } from "./tunnel.ts";
import { outboxProofOf } from "../db/application/outbox-proof.ts";

const RENEWAL_MS = SEAT_TIMEOUT_MS / 3;
const SEARCH_PAUSE_MS = 250;
/** How long a replica retries before it gives up. By then, PostgreSQL has freed the seat of a dead server. */
const RETRY_MS_MAX = SEAT_TIMEOUT_MS + 5_000;
/** The servers may be migrating large tables. */
const START_WAIT_MS_MAX = 10 * 60_000;
/** A restore begins a moment after its database was created, so the database must be idle for this long. */
const SETTLE_MS = 3_000;
/** Identifies a release by its latest migration, because installs from git can differ while they have the same version. */
const RELEASE = lastMigration();

export interface ReplicaOptions {
  readonly databaseUrl: string;
  readonly serversMax: number;
  readonly config: Pick<Config, "databaseConnections" | "databasePassword" | "outbox">;
  /** Loads the code of a server. */
  readonly preload: () => Promise<unknown>;
  /** Stores this replica's settings for the running servers. @returns whether one of them has its secrets keys */
  readonly shareSettings: () => Promise<boolean>;
  /** The fingerprints of its secrets keys. */
  readonly keyIds: () => Promise<readonly string[]>;
  /** @default the address from which it reaches the database, and a free port */
  readonly peerAddress: Pick<Peer, "host" | "port"> | undefined;
  readonly sockets: Sockets;
  readonly logger: Logger;
  readonly stopping: AbortController;
}

/** A stop does not close the connections of guests. They end with the process, and so outlast the server's graceful shutdown. */
export class Replica implements Seat {
  /** See `Ready.outboxProof`. It is set once this replica has a seat, or forwards. */
  outboxProof: string | undefined;
  readonly foreignGuests = new ForeignGuests();
  readonly #options: ReplicaOptions;
  readonly #keys = makeKeyPair();
  #session: Promise<pg.Client> | undefined;
  /** The session that has taken a seat. */
  #seated: pg.Client | undefined;
  #room: Room = { serverCount: 0, connectionsMax: 0 };
  #peer: Peer | undefined;
  #hadOutbox = false;
  #hasShared = false;
  readonly #failure = Promise.withResolvers<AppError>();

  constructor(options: ReplicaOptions) {
    this.#options = options;
  }

  get connectionsMax(): number {
    return this.#room.connectionsMax;
  }

  /** Resolves when the server must start again. */
  get failed(): Promise<AppError> {
    return this.#failure.promise;
  }

  session(): Promise<pg.Client> {
    if (this.#session !== undefined) return this.#session;
    const applicationName = "baton-seat";
    // A new pool looks for the primary again. It opens no connection of its own.
    const session = openDatabase({
      connection: {
        connectionString: this.#options.databaseUrl,
        currentPassword: this.#options.config.databasePassword,
        pipeline: true,
      },
      connectionsMax: 1,
      applicationName,
      onError: () => undefined,
    }).connect(applicationName);
    const forget = (): void => {
      if (this.#session === session) this.#session = undefined;
    };
    session.then((client) => client.once("end", forget), forget);
    return (this.#session = session);
  }

  /**
   * Resolves when this replica has a seat, and forwards until then. A forwarding replica has no connection to the database.
   *
   * @throws AppError unavailable: there is neither a seat nor a server that can be reached; the abort's reason
   */
  async awaitSeat(onForwarding: () => void): Promise<void> {
    for (let lost = await this.#search(); lost !== undefined; lost = await this.#search()) {
      await this.#disconnect();
      onForwarding();
      await aborted(lost, this);
    }
  }

  /** Renews the seat until the server stops. Stops the server if others have taken all seats during an outage. */
  keepSeat(ended: AbortSignal): Promise<void> {
    const { stopping, logger } = this.#options;
    const signal = AbortSignal.any([stopping.signal, ended]);
    let refusedCount = 0;
    const onError = (): void => void this.#disconnect();
    return runEvery({ signal, intervalMs: RENEWAL_MS, onError }, async () => {
      const session = await this.session();
      if (this.#seated === session) return this.#watchOutbox(session);
      refusedCount = (await this.#takeSeat(session)) ? 0 : refusedCount + 1;
      if (refusedCount === 0) await seatTake(session, this.#room.serverCount, RELEASE);
      if (refusedCount === 0 && this.#peer) await peerPut(session, this.#peer);
      if (refusedCount * RENEWAL_MS < RETRY_MS_MAX) return;
      logger.warn("other replicas now run serversMax servers; this one stops and forwards to them");
      stopping.abort();
    });
  }

  /** Lets other replicas use the running server. @throws AppError invalid_config */
  async openToGuests(): Promise<void> {
    const { peerAddress } = this.#options;
    const session = await this.session();
    const { stream } = session.connection;
    const ownHost = (stream instanceof Socket && stream.localAddress) || "127.0.0.1";
    const address = peerAddress ?? { host: ownHost, port: 0 };
    const port = await acceptGuests(
      { keys: this.#keys, signal: new AbortController().signal },
      address,
      (guest) => this.#doorFor(guest),
    ).catch((error: unknown) => {
      throw new AppError("invalid_config", `Cannot listen on peerAddress: ${reasonOf(error)}`);
    });
    this.#peer = { publicKey: this.#keys.publicKey, host: address.host, port };
    await peerPut(session, this.#peer);
    await peerKeysPut(session, this.#keys.publicKey, await this.#options.keyIds());
    await this.#watchOutbox(session);
  }

  /** Waits until the database exists, and nothing loads a dump into it: a migration would create the dump's tables first. */
  async awaitRestore(): Promise<void> {
    const { signal } = this.#options.stopping;
    const deadlineMs = performance.now() + START_WAIT_MS_MAX;
    let busyAtMs = performance.now();
    while (performance.now() < Math.min(deadlineMs, busyAtMs + SETTLE_MS)) {
      if (
        await this.session()
          .then(isRestoring)
          .catch(() => true)
      )
        busyAtMs = performance.now();
      await this.#disconnect();
      await sleep(SETTLE_MS / 3, undefined, { signal });
    }
  }

  /** @returns undefined with a seat, and otherwise the result of {@link forwardTo} */
  async #search(): Promise<AbortSignal | undefined> {
    const { sockets, logger, serversMax, config, preload } = this.#options;
    const { signal } = this.#options.stopping;
    const failures = new Map<string, string>();
    // True if no peer can serve this replica, because none is reachable or has its secrets keys. It then takes any free seat.
    let isAlone = false;
    for (let deadlineMs = performance.now() + START_WAIT_MS_MAX; performance.now() < deadlineMs;) {
      signal.throwIfAborted();
      const session = await this.#whenFree(() => this.session());
      this.outboxProof ??= await outboxProofOf((statement) => session.query(statement));
      this.#room = roomWithin(
        await connectionLimit(session),
        serversMax,
        config.databaseConnections,
      );
      const { serverCount } = this.#room;
      // The lock of this release applies the smaller limit for scarce connections. The seat itself is taken below.
      const hasRoom = (await seatTake(session, serverCount, RELEASE)) || serverCount === serversMax;
      if ((hasRoom || isAlone) && (await this.#takeSeat(session))) {
        if (!hasRoom)
          logger.warn(
            { peers: [...failures.values()] },
            "connections are scarce, but this replica reaches no other with its secrets key and runs its own server; set peerAddress and the same BATON_SECRETS_KEY, or raise the connection limit",
          );
        return undefined;
      }
      // When the only server stops, its successor must start within the lease of running jobs.
      if (serverCount === 1 && !hasRoom) await preload();
      const keyIds = await this.#options.keyIds();
      const peers = await peerList(session, hasRoom || isAlone ? 0 : RELEASE, keyIds);
      if (peers.length > 0 && !this.#hasShared) {
        await this.#disconnect();
        isAlone = !(await this.#whenFree(this.#options.shareSettings));
        this.#hasShared = true;
        continue;
      }
      // Only failures of earlier rounds count. After the first failure the list is read again, because that server may just have stopped.
      isAlone = peers.length > 0 && peers.every(({ publicKey }) => failures.has(publicKey));
      for (const peer of peers) {
        const address = `${peer.host}:${peer.port}`;
        await ticketPut(session, this.#keys.publicKey);
        await peerKeysPut(session, this.#keys.publicKey, keyIds);
        try {
          const lost = await forwardTo(peer, { keys: this.#keys, sockets, signal });
          logger.info({ peer: address }, "forwarding to the server of another replica");
          return lost;
        } catch (error) {
          failures.set(peer.publicKey, `${address} (${reasonOf(error)})`);
          if (hasRoom || isAlone)
            deadlineMs = Math.min(deadlineMs, performance.now() + RETRY_MS_MAX);
        }
      }
      // A starting server may need this connection.
      await this.#disconnect();
      await sleep(SEARCH_PAUSE_MS, undefined, { signal });
    }
    throw new AppError(
      "unavailable",
      `Other replicas run the ${this.#room.serverCount} embedded servers that serversMax and the connection limit allow, and this one reaches none of them: ` +
        `${[...failures.values()].join(", ") || "they are still starting"}. ` +
        "Give each replica a peerAddress that the others can reach, or raise serversMax above the number of replicas.",
    );
  }

  async #doorFor(guest: string): Promise<GuestDoor | undefined> {
    const { sockets, keyIds } = this.#options;
    const ofGuest = this.#session && (await ticketRedeem(await this.#session, guest));
    if (ofGuest === undefined) return undefined;
    // Compared only now: a shared key file can later be rotated past the keys in the ticket.
    if (areForeignKeys(await keyIds(), ofGuest)) return (api) => this.foreignGuests.connect(api);
    return (api) => Promise.resolve(connectPrivately(sockets[api]));
  }

  /** Restarts the server if the outbox was dropped. The engine would not notice, because other servers may run without an outbox. */
  async #watchOutbox(session: pg.Client): Promise<void> {
    if (await hasOutbox(session)) this.#hadOutbox = true;
    else if (this.#hadOutbox && this.#options.config.outbox.isOn !== false) {
      const message =
        "The schema baton_outbox was dropped, with its entries. Baton installs it again.";
      this.#failure.resolve(new AppError("unavailable", message, { restore: "reset" }));
    }
  }

  async #takeSeat(session: pg.Client): Promise<boolean> {
    if (await seatTake(session, this.#options.serversMax)) this.#seated = session;
    return this.#seated === session;
  }

  /** Replicas that search together can use up the last connections for a moment. */
  async #whenFree<Result>(connect: () => Promise<Result>): Promise<Result> {
    const deadlineMs = performance.now() + RETRY_MS_MAX;
    for (;;) {
      try {
        return await connect();
      } catch (error) {
        if (!isFull(error) || performance.now() > deadlineMs) throw error;
        await sleep(SEARCH_PAUSE_MS, undefined, { signal: this.#options.stopping.signal });
      }
    }
  }

  async #disconnect(): Promise<void> {
    const session = this.#session;
    this.#session = undefined;
    await session?.then((client) => client.end()).catch(() => undefined);
  }
}

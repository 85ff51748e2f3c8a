/** One replica among many: it runs a server while it has a seat, and otherwise forwards to a replica that has one. */
import { Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { aborted } from "node:util";

import type pg from "pg";
import type { Logger } from "pino";

import { reasonOf } from "../base/error-reason.ts";
import { AppError } from "../base/errors.ts";
import { runEvery } from "../base/loop.ts";
import { openDatabase } from "../db/db.ts";
import type { Sockets } from "./protocol.ts";
import {
  peerList,
  peerPut,
  SEAT_TIMEOUT_MS,
  seatRenew,
  seatTake,
  ticketPut,
  ticketRedeem,
  type Peer,
} from "./store/seat.ts";
import { acceptGuests, forwardTo, makeKeyPair } from "./tunnel.ts";

const RENEWAL_MS = SEAT_TIMEOUT_MS / 3;
const SEARCH_PAUSE_MS = 250;
/** By then a dead server has lost its seat. */
const PATIENCE_MS = SEAT_TIMEOUT_MS + 5_000;
/** The servers may be migrating large tables. */
const START_WAIT_MS_MAX = 10 * 60_000;

export interface ReplicaOptions {
  readonly databaseUrl: string;
  readonly serversMax: number;
  /** @default the address from which it reaches the database, and a free port */
  readonly peerAddress: Pick<Peer, "host" | "port"> | undefined;
  readonly sockets: Sockets;
  readonly logger: Logger;
  readonly stopping: AbortController;
}

/** The seat and the connections of guests end with the process, and so outlast the server's graceful shutdown. */
export class Replica {
  readonly #options: ReplicaOptions;
  readonly #keys = makeKeyPair();
  #session: pg.Client | undefined;
  #hasSeat = false;
  #peer: Peer | undefined;

  constructor(options: ReplicaOptions) {
    this.#options = options;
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
  keepSeat(): Promise<void> {
    const { stopping, logger } = this.#options;
    let refusedCount = 0;
    const onError = (): void => void this.#disconnect();
    return runEvery({ signal: stopping.signal, intervalMs: RENEWAL_MS, onError }, async () => {
      if (this.#hasSeat) return seatRenew(await this.#connected());
      refusedCount = (await this.#takeSeat()) ? 0 : refusedCount + 1;
      if (refusedCount === 0 && this.#peer) await peerPut(await this.#connected(), this.#peer);
      if (refusedCount * RENEWAL_MS < PATIENCE_MS) return;
      logger.warn("other replicas now run serversMax servers; this one stops and forwards to them");
      stopping.abort();
    });
  }

  /** Lets other replicas use the running server. @throws AppError invalid_config */
  async openToGuests(): Promise<void> {
    const { sockets, peerAddress } = this.#options;
    const session = await this.#connected();
    const { stream } = session.connection;
    const ownHost = (stream instanceof Socket && stream.localAddress) || "127.0.0.1";
    const address = peerAddress ?? { host: ownHost, port: 0 };
    const port = await acceptGuests(
      { keys: this.#keys, sockets, signal: new AbortController().signal },
      address,
      async (guest) => this.#session !== undefined && ticketRedeem(this.#session, guest),
    ).catch((error: unknown) => {
      throw new AppError("invalid_config", `Cannot listen on peerAddress: ${reasonOf(error)}`);
    });
    this.#peer = { publicKey: this.#keys.publicKey, host: address.host, port };
    await peerPut(session, this.#peer);
  }

  /** @returns undefined with a seat, and otherwise the result of {@link forwardTo} */
  async #search(): Promise<AbortSignal | undefined> {
    const { sockets, logger, serversMax } = this.#options;
    const { signal } = this.#options.stopping;
    const failures = new Map<string, string>();
    for (let deadlineMs = performance.now() + START_WAIT_MS_MAX; performance.now() < deadlineMs;) {
      signal.throwIfAborted();
      if (await this.#takeSeat()) return undefined;
      const session = await this.#connected();
      for (const peer of await peerList(session)) {
        const address = `${peer.host}:${peer.port}`;
        await ticketPut(session, this.#keys.publicKey);
        try {
          const lost = await forwardTo(peer, { keys: this.#keys, sockets, signal });
          logger.info({ peer: address }, "forwarding to the server of another replica");
          return lost;
        } catch (error) {
          failures.set(address, `${address} (${reasonOf(error)})`);
          deadlineMs = Math.min(deadlineMs, performance.now() + PATIENCE_MS);
        }
      }
      await sleep(SEARCH_PAUSE_MS, undefined, { signal });
    }
    throw new AppError(
      "unavailable",
      `Other replicas run the ${serversMax} embedded servers that serversMax allows, and this one reaches none of them: ` +
        `${[...failures.values()].join(", ") || "they are still starting"}. ` +
        "Give each replica a peerAddress that the others can reach, or raise serversMax above the number of replicas.",
    );
  }

  async #takeSeat(): Promise<boolean> {
    this.#hasSeat = await seatTake(await this.#connected(), this.#options.serversMax);
    return this.#hasSeat;
  }

  /** A new pool looks for the primary again. It opens no connection of its own. */
  async #connected(): Promise<pg.Client> {
    const applicationName = "baton-seat";
    this.#session ??= await openDatabase({
      connection: { connectionString: this.#options.databaseUrl },
      connectionsMax: 1,
      applicationName,
      onError: () => undefined,
    }).connect(applicationName);
    return this.#session;
  }

  async #disconnect(): Promise<void> {
    const session = this.#session;
    this.#session = undefined;
    this.#hasSeat = false;
    await session?.end().catch(() => undefined);
  }
}

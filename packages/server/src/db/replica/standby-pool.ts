/** Connections to one host of the read replica. They keep nothing in their sessions. */
import pg from "pg";

import { AppError } from "../../base/errors.ts";
import type { Host } from "../connection-string.ts";
import { breakOff } from "../connection-watch.ts";
import { CLIENT_SETTINGS, noteBreaks } from "../db.ts";
import { errorCode } from "../error-code.ts";
import { asConnectionError, isDataError, isStatementTimeout } from "../errors.ts";
import { LoginClient, type Login } from "../login/client.ts";
import { logIn } from "../login/log-in.ts";

/** Shorter than the time after which balancers forget a connection. */
const IDLE_MS_MAX = 20_000;

/** All connections stayed in use, which says nothing against the standby. */
export class PoolBusy extends Error {}

/** Whether the primary would fail in the same way, after the same work. Class 54: a statement is too complex. */
export function isOwnFailure(error: unknown): boolean {
  return (
    error instanceof AppError ||
    isStatementTimeout(error) ||
    isDataError(error) ||
    errorCode(error).startsWith("54")
  );
}

export class StandbyPool {
  readonly #login: Login;
  readonly #pool: pg.Pool;
  readonly #clients = new Set<pg.Client>();
  readonly #used = new Set<pg.Client>();
  readonly #calls = new Set<(error: Error) => void>();

  constructor(host: Host, login: Login & { readonly max: number }) {
    this.#login = login;
    this.#pool = new pg.Pool({
      ...CLIENT_SETTINGS,
      ...login,
      connectionString: host.url,
      Client: LoginClient,
      pipeline: true,
      idleTimeoutMillis: IDLE_MS_MAX,
    })
      // The next call opens a new connection.
      .on("error", () => undefined)
      .on("connect", noteBreaks)
      .on("connect", (client) => this.#clients.add(client))
      .on("remove", (client) => this.#clients.delete(client));
  }

  /** @throws PoolBusy */
  use<Result>(work: (client: pg.Client) => Promise<Result>): Promise<Result> {
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    this.#calls.add(reject);
    const run = async (): Promise<void> => {
      const client = await this.#connect();
      this.#used.add(client);
      try {
        if (this.#calls.has(reject)) resolve(await work(client));
        client.release();
      } catch (error) {
        // Behind a balancer, a new connection may reach a better standby.
        client.release(!isOwnFailure(error));
        throw error;
      } finally {
        this.#used.delete(client);
      }
    };
    run().catch(reject);
    return promise.finally(() => this.#calls.delete(reject));
  }

  /** Fails all calls at once, also those that wait for a connection. */
  breakAll(reason: Error): void {
    for (const reject of this.#calls) reject(reason);
    this.#calls.clear();
    for (const client of this.#clients) breakOff(client);
  }

  breakIdle(): void {
    for (const client of this.#clients.difference(this.#used)) breakOff(client);
  }

  /** Does not wait: a frozen standby would hold up the shutdown. */
  close(): void {
    if (!this.#pool.ending) void this.#pool.end();
    this.breakAll(new Error("The pool was closed"));
  }

  async #connect(): Promise<pg.PoolClient> {
    const pool = this.#pool;
    // Not within the connection's time limit, which a slow command would always exceed.
    if (pool.totalCount === 0) await this.#login.currentPassword?.get();
    try {
      return await logIn(this.#login.currentPassword, () => pool.connect());
    } catch (error) {
      // The driver has no code for the end of a wait in its queue.
      const isBusy = String(error).includes("timeout exceeded when trying to connect");
      throw isBusy ? new PoolBusy("all connections are in use") : asConnectionError(error);
    }
  }
}

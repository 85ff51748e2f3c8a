/**
 * Follows the primary among several PostgreSQL servers, as a manager such as Patroni moves it. `pg` knows only one host.
 *
 * After a failure all servers are asked. A server that was cut off from the others may still take itself for the primary: of
 * several, the one with the latest timeline counts, which grows with each promotion.
 */
import type pg from "pg";

import type { Host } from "./connection-string.ts";
import { asConnectionError, isConnectionError } from "./errors.ts";
import { LoginClient, type Login } from "./login/client.ts";

/** A server that does not answer within this time is none to connect to. */
const LOOK_MS_MAX = 1_500;

export class Primary {
  readonly #hosts: readonly Host[];
  readonly #onMoved: (connectionString: string) => void;
  readonly #login: Login;
  #isKnown = false;
  #search: Promise<void> | undefined;

  /** @param login has the URL in use @param onMoved told where the primary is, if that is elsewhere */
  constructor(hosts: readonly Host[], login: Login, onMoved: (connectionString: string) => void) {
    this.#hosts = hosts;
    this.#login = login;
    this.#onMoved = onMoved;
  }

  /** Resolves when a primary was found once. Without one, connections go to any server, and say why they fail. */
  async known(): Promise<void> {
    if (!this.#isKnown) await this.find();
  }

  /** Asks all servers. Those who call meanwhile share one search. */
  find(): Promise<void> {
    this.#search ??= this.#findOnce().finally(() => {
      this.#search = undefined;
    });
    return this.#search;
  }

  async #findOnce(): Promise<void> {
    const { currentPassword } = this.#login;
    // The password is fetched first, because its command may take longer than LOOK_MS_MAX.
    await currentPassword?.get().catch(() => undefined);
    const looks = await Promise.all(this.#hosts.map(({ url }) => lookAt(this.#login, url)));
    const latest = Math.max(...looks.map(({ timeline }) => timeline));
    const found = looks.find(({ timeline }) => timeline === latest)?.url;
    if (found === undefined || (latest === 0 && this.#isKnown)) return;
    this.#isKnown = latest > 0;
    if (found !== this.#login.connectionString) this.#onMoved(found);
  }
}

interface Look {
  readonly url: string;
  /** Of a primary; 0 for a standby, and for a server that does not answer. */
  readonly timeline: number;
}

async function lookAt(login: Login, url: string): Promise<Look> {
  let client: pg.Client | undefined;
  try {
    client = new LoginClient({
      currentPassword: login.currentPassword,
      connectionString: url,
      connectionTimeoutMillis: LOOK_MS_MAX,
      query_timeout: LOOK_MS_MAX,
    });
    client.on("error", () => undefined);
    await client.connect();
    const standby = await client.query("select where pg_is_in_recovery()");
    return { url, timeline: standby.rowCount === 0 ? await timelineOf(client) : 0 };
  } catch {
    return { url, timeline: 0 };
  } finally {
    // Not awaited: on a dead connection, closing could hang.
    void client?.end().catch(() => undefined);
  }
}

/** @returns 1 where the provider withholds the timeline, as on Aurora */
async function timelineOf(primary: pg.Client): Promise<number> {
  try {
    // Hexadecimal, at the start of the name of every file of the log.
    const { rows } = await primary.query<{ readonly timeline: string }>(
      "select substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8) as timeline",
    );
    return Number.parseInt(rows[0]?.timeline ?? "1", 16);
  } catch (error) {
    if (isConnectionError(asConnectionError(error))) throw error;
    return 1;
  }
}

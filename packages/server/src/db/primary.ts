/**
 * Follows the primary among several PostgreSQL servers, as a manager such as Patroni moves it. `pg` knows only one host.
 *
 * After a failure all servers are asked. A server that was cut off from the others may still take itself for the primary: of
 * several, the one with the latest timeline counts, which grows with each promotion.
 */
import pg from "pg";

/** A server that does not answer within this time is none to connect to. */
const LOOK_MS_MAX = 1_500;

const URL_PARTS = /^(postgres(?:ql)?:\/\/(?:[^@/?#]*@)?)([^@/?#]*)(.*)$/s;

/** One connection string for each host of a connection string such as `postgres://user@a:5432,b:5432/baton`. */
export function hostsOf(connectionString: string): readonly string[] {
  const [, start = "", hosts = "", end = ""] = URL_PARTS.exec(connectionString) ?? [];
  return hosts.includes(",")
    ? hosts.split(",").map((host) => `${start}${host}${end}`)
    : [connectionString];
}

export class Primary {
  readonly #servers: readonly string[];
  readonly #onMoved: (connectionString: string) => void;
  #current: string | undefined;
  #search: Promise<void> | undefined;

  /**
   * @param servers a connection string for each
   * @param onMoved told where the primary is, first and whenever it has moved
   */
  constructor(servers: readonly string[], onMoved: (connectionString: string) => void) {
    this.#servers = servers;
    this.#onMoved = onMoved;
  }

  /** Resolves when a primary was found once. Without one, connections go to any server, and say why they fail. */
  async known(): Promise<void> {
    if (this.#current === undefined) await this.find();
  }

  /** Asks all servers. Those who call meanwhile share one search. */
  find(): Promise<void> {
    this.#search ??= this.#findOnce().finally(() => {
      this.#search = undefined;
    });
    return this.#search;
  }

  async #findOnce(): Promise<void> {
    const timelines = await Promise.all(this.#servers.map(timelineOf));
    const latest = Math.max(...timelines);
    const found = this.#servers[timelines.indexOf(latest)];
    if (latest === 0 || found === undefined || found === this.#current) return;
    this.#current = found;
    this.#onMoved(found);
  }
}

/** Of a primary; 0 for a standby, and for a server that does not answer. */
async function timelineOf(connectionString: string): Promise<number> {
  const client = new pg.Client({
    connectionString,
    application_name: "baton primary",
    connectionTimeoutMillis: LOOK_MS_MAX,
    query_timeout: LOOK_MS_MAX,
  });
  client.on("error", () => undefined);
  try {
    await client.connect();
    // Hexadecimal, at the start of the name of every file of the log. A standby has no current one.
    const { rows } = await client.query<{ readonly timeline: string | null }>(
      `select case when not pg_is_in_recovery()
                   then substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)
              end as timeline`,
    );
    return Number.parseInt(rows[0]?.timeline ?? "0", 16);
  } catch {
    return 0;
  } finally {
    // Not awaited: the goodbye may go unheard.
    void client.end().catch(() => undefined);
  }
}

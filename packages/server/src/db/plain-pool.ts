/** Connections to a database that is not Baton's. Apart from a role that the URL names, they change no session settings, which a pooler would pass on to others. */
import pg from "pg";

import { hostsOf, type Host } from "./connection-string.ts";
import { LoginClient } from "./login/client.ts";
import { logIn } from "./login/log-in.ts";
import type { CurrentPassword } from "./login/password.ts";
import { CONNECT_MS_MAX } from "./session.ts";

export interface PlainPool {
  /** For statements that are safe to repeat: one that fails is tried on the other hosts of the connection string. */
  query(text: string, values?: unknown[]): Promise<pg.QueryResult>;
  close(): Promise<void>;
}

const ANSWER_MS_MAX = 30_000;

/** @throws AppError invalid_config: the connection string is wrong */
export function openPlainPool(url: string, currentPassword?: CurrentPassword): PlainPool {
  let pools = hostsOf(url).map((host) => openHost(host, currentPassword));
  return {
    query: async (text, values) => {
      const errors: unknown[] = [];
      for (const pool of pools) {
        try {
          const result = await pool.query(text, values);
          // The next statement begins with the host that has answered. The list is replaced, because other statements may be iterating over it.
          pools = [pool, ...pools.filter((other) => other !== pool)];
          return result;
        } catch (error) {
          errors.push(error);
        }
      }
      throw errors.find((error) => error instanceof pg.DatabaseError) ?? errors[0];
    },
    close: async () => void (await Promise.all(pools.map((pool) => pool.close()))),
  };
}

function openHost(host: Host, currentPassword: CurrentPassword | undefined): PlainPool {
  const { url, role } = host;
  const pool = new pg.Pool({
    ...{ connectionString: url, currentPassword, Client: LoginClient },
    max: 1,
    connectionTimeoutMillis: CONNECT_MS_MAX,
    query_timeout: ANSWER_MS_MAX,
    // oxlint-disable-next-line typescript/no-misused-promises -- pg-pool awaits it before the first use of the connection
    onConnect: async (client) => role && client.query(`set role ${client.escapeIdentifier(role)}`),
    // The next statement opens a new connection.
  }).on("error", () => undefined);
  return {
    query: async (text, values) => {
      if (pool.totalCount === 0) await currentPassword?.get();
      return logIn(currentPassword, () => pool.query(text, values));
    },
    close: () => pool.end(),
  };
}

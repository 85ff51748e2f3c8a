/**
 * Finds out how a connection pooler between Baton and PostgreSQL works. Nothing here changes a session: in transaction mode the
 * change would leak to other clients.
 */
import { setTimeout as sleep } from "node:timers/promises";

import type pg from "pg";

import { AppError } from "../base/errors.ts";
import { answerWithin } from "./connection-watch.ts";
import { isSessionPoolFull } from "./errors.ts";
import { LoginClient } from "./login/client.ts";
import { providerRemedy } from "./providers.ts";
import { CONNECT_MS_MAX } from "./session.ts";

/** A full PgBouncer accepts a connection, and lets its first statement wait. */
const STALL_MS = 2_000;
/** Pads a statement to over 16 KB, which makes RDS Proxy pin the session. Until a client is pinned, RDS Proxy shares sessions. */
const PINNING = " ".repeat(17_000);

const SHARED_SESSIONS =
  "The connection pooler runs in transaction or statement mode. Baton needs a session for each connection, for its " +
  "settings, prepared statements and LISTEN.";
const NO_SESSION =
  "The connection was accepted, but got no answer. Behind a pooler, its pool is full or its database is down.";

export class SharedSessions extends AppError {
  readonly finding: { readonly message: string; readonly remedy: string };

  constructor(url: string | undefined) {
    const remedy =
      providerRemedy(url, "pooler") ??
      "Set pool_mode = session for Baton's database or user, or connect to PostgreSQL directly.";
    super("invalid_config", `Cannot use the database. ${SHARED_SESSIONS} ${remedy}`);
    this.finding = { message: SHARED_SESSIONS, remedy };
  }
}

/** By address. A verdict lasts while a connection is open, since a pooler can restart in another mode. */
const verdicts = new Map<string, { readonly checked: Promise<void>; openCount: number }>();

/** For each new connection, before it changes anything. @throws SharedSessions, and the errors of connections */
export function requireOwnSession(client: pg.Client, config: pg.ClientConfig): Promise<void> {
  const key = JSON.stringify([client.host, client.port, client.user, client.database]);
  const verdict = verdicts.get(key) ?? { checked: checkMode(client, config), openCount: 0 };
  const forget = (): void => void (verdicts.get(key) === verdict && verdicts.delete(key));
  verdicts.set(key, verdict);
  verdict.checked.catch(forget);
  verdict.openCount += 1;
  client.once("end", () => {
    verdict.openCount -= 1;
    if (verdict.openCount === 0) forget();
  });
  return verdict.checked;
}

/** In transaction mode, a LIFO pool gives both clients one session, and a round-robin pool gives one client several. */
async function checkMode(first: pg.Client, config: pg.ClientConfig): Promise<void> {
  const firstPid = await pidOf(first).catch((error: unknown) => {
    if (error instanceof Error) Object.assign(error, { remedy: NO_SESSION });
    throw error;
  });
  if (isDirect(first, firstPid)) return;
  const firsts = new Set([await pidOf(first, PINNING)]);
  const seconds = new Set<number | undefined>();
  const second = plainClient(config);
  try {
    await second.connect();
    for (let round = 0; round < 3; round += 1) {
      const asked = pidOf(second, PINNING).then((pid) => seconds.add(pid));
      await unlessStalled(asked);
      firsts.add(await pidOf(first)).add(await pidOf(first));
      // Only a client that owns its session is answered before one that waits.
      if (seconds.size === 0) break;
      await asked;
    }
  } catch (error) {
    if (!isSessionPoolFull(error)) throw error;
  } finally {
    await second.end();
  }
  if (firsts.size > 1 || seconds.size > 1 || !firsts.isDisjointFrom(seconds))
    throw new SharedSessions(config.connectionString);
}

/** How many more connections a pooler grants now. @returns `most` without a pooler */
export async function poolerRoom(config: pg.ClientConfig, most: number): Promise<number> {
  const clients: pg.Client[] = [];
  try {
    while (clients.length < most) {
      const client = plainClient(config);
      clients.push(client);
      const pid = await client
        .connect()
        .then(() => unlessStalled(pidOf(client)))
        .catch(() => undefined);
      if (pid === undefined) return clients.length - 1;
      if (isDirect(client, pid)) break;
    }
    return most;
  } finally {
    await Promise.all(clients.map((client) => client.end()));
  }
}

function plainClient(config: pg.ClientConfig): pg.Client {
  return new LoginClient(config).on("error", () => undefined);
}

/** A pooler makes up the process id that it tells its clients. */
function isDirect(client: pg.Client, pid: number | undefined): boolean {
  return pid === Reflect.get(client, "processID");
}

async function pidOf(client: pg.Client, padding = ""): Promise<number | undefined> {
  const { rows } = await answerWithin(client, CONNECT_MS_MAX, () =>
    client.query<{ pid: number }>(`select pg_backend_pid()${padding} as pid`),
  );
  return rows[0]?.pid;
}

function unlessStalled<Result>(answer: Promise<Result>): Promise<Result | undefined> {
  return Promise.race([answer, sleep(STALL_MS, undefined, { ref: false })]);
}

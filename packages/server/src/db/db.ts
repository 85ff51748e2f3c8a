import assert from "node:assert/strict";

import pg from "pg";

import { readJson } from "../base/json/exact-json.ts";
import { hostsOf } from "./connection-string.ts";
import { breakOff, ConnectionWatch } from "./connection-watch.ts";
import {
  asConnectionError,
  asUnavailable,
  isConnectionError,
  isRefusal,
  isUnavailable,
} from "./errors.ts";
import { OutageWatch } from "./outage-watch.ts";
import { isCancelledWait, REQUIRE_REPLICATED } from "./replication.ts";
import { Primary } from "./primary.ts";
import { CONNECT_MS_MAX, prepareSession, type Session, type SessionOptions } from "./session.ts";
import { sql, type Db, type Statement } from "./sql.ts";
import { inTransaction, type Transaction } from "./transaction.ts";

export type { Db };

/** Connections of a pool. */
export interface PoolState {
  readonly open: number;
  readonly idle: number;
  /** Calls that wait for one. */
  readonly waiting: number;
}

/** The pool of one process. */
export interface Database extends Db {
  readonly pool: () => PoolState;
  /** Runs `work` in one transaction: committed when it returns, rolled back when it throws. */
  transaction<Result>(work: (tx: Transaction) => Promise<Result>): Promise<Result>;
  /** Opens a connection of its own, outside the pool, for LISTEN, session locks and vacuum. The caller ends it. */
  connect(applicationName: string): Promise<pg.Client>;
  /** Waits for work that goes on through an outage. @throws AppError unavailable when the database is down */
  unlessDown<Result>(work: Promise<Result>): Promise<Result>;
  /** The `sslmode` of its connection string, if that does not fully verify the server. */
  readonly unverifiedSslMode: string | undefined;
  /** Aborted by {@link abandon}. */
  readonly abandoned: AbortSignal;
  /** Breaks all connections off, and ends all waits for the database to come back. */
  abandon(): void;
  close(): Promise<void>;
}

export interface DatabaseOptions extends SessionOptions {
  /** A connection string, or the parts that the embedded PostgreSQL gives. */
  readonly connection: pg.ClientConfig;
  readonly connectionsMax: number;
  readonly applicationName: string;
  /**
   * A statement that has no answer after this time is given up, and much earlier when PostgreSQL does not work on it: see
   * connection-watch.ts. Absent: statements may take any time, and dead connections are not looked for.
   */
  readonly answerMsMax?: number | undefined;
  /** Whether calls fail within 2 s when the database is down, and its connections are closed: see outage-watch.ts. */
  readonly failsFast?: boolean | undefined;
  /** Called after each statement with the time until its answer came, or did not. */
  readonly onAnswer?: ((tookMs: number) => void) | undefined;
  /** Called for each connection that broke while idle, and each call that failed because PostgreSQL was unavailable. */
  readonly onError: (error: Error) => void;
}

// bigint columns hold counters and ids far below 2^53.
const INT8_OID = 20;
const types = new pg.TypeOverrides();
types.setTypeParser(INT8_OID, Number);
// json columns hold users' values, such as definitions, whose numbers keep all digits.
const JSON_OID = 114;
types.setTypeParser(JSON_OID, readJson);

/** The client's side notices a host that is gone, also while no statement is under way. */
const CLIENT_SETTINGS = {
  connectionTimeoutMillis: CONNECT_MS_MAX,
  keepAlive: true,
  keepAliveInitialDelayMillis: 10_000,
};

/** Opens a pool. Connections are made when first needed. @throws AppError invalid_config: the connection string is wrong */
export function openDatabase(options: DatabaseOptions): Database {
  const { connectionString: given } = options.connection;
  const hosts = given === undefined ? [] : hostsOf(given);
  const ways = hosts.flatMap((host) => host.ways);
  const config = {
    ...options.connection,
    connectionString: ways[0],
    ...CLIENT_SETTINGS,
    types,
    application_name: options.applicationName,
  };
  const { answerMsMax } = options;
  const watch =
    answerMsMax === undefined
      ? undefined
      : new ConnectionWatch({ connection: config, answerMsMax, onSilence: () => primary?.find() });
  const sessions = new WeakMap<pg.Client, Session>();
  const broken = new Set<Session>();
  const pool = new pg.Pool({
    ...config,
    max: options.connectionsMax,
    // Statements of a transaction that need not wait for each other travel together.
    pipeline: true,
    idleTimeoutMillis: 60_000,
    // oxlint-disable-next-line typescript/no-misused-promises -- pg-pool awaits it before the first use of the connection
    onConnect: async (client) => {
      assert(client instanceof pg.Client, "the pool makes clients of the same module");
      client.on("error", noteBreak);
      client.on("notice", (notice) => isCancelledWait(notice) && unreplicated.add(client));
      const session = await prepareSession(client, options);
      sessions.set(client, session);
      watch?.add(client, session.pid);
    },
  });
  pool.on("error", options.onError);
  const clients = new Set<pg.Client>();
  pool.on("connect", (client) => clients.add(client));
  pool.on("remove", (client) => clients.delete(client));
  const breakAll = (): void => clients.forEach((client) => breakOff(client));
  const primary =
    ways.length <= 1
      ? undefined
      : new Primary(hosts, (connectionString) => {
          config.connectionString = connectionString;
          pool.options.connectionString = connectionString;
          // They lead to a server that was the primary, or never was.
          breakAll();
        });
  const abandonment = new AbortController();
  const { signal: abandoned } = abandonment;
  const outages =
    options.failsFast === true
      ? new OutageWatch({
          connection: config,
          onMiss: () => void primary?.find(),
          onDown: breakAll,
        })
      : undefined;
  const guard: OutageWatch["guard"] = (call) => outages?.guard(call) ?? call(() => undefined);
  const onConnection = async <Result>(
    work: (connection: Connection) => Promise<Result>,
    requireAwaited: () => void,
  ): Promise<Result> => {
    try {
      await primary?.known();
      return await withClient(pool, watch, async (client) => {
        requireAwaited();
        const connection = { client, watch, outages, onAnswer: options.onAnswer };
        try {
          await endSessions(connection, broken);
          return await work(connection);
        } catch (error) {
          const session = sessions.get(client);
          if (session !== undefined && isConnectionError(error)) broken.add(session);
          throw error;
        }
      });
    } catch (error) {
      if (isConnectionError(error) || isRefusal(error)) await primary?.find();
      throw error;
    }
  };
  const withConnection = async <Result>(
    work: (connection: Connection) => Promise<Result>,
  ): Promise<Result> => {
    if (abandoned.aborted) throw asConnectionError(new Error("The database was abandoned"));
    try {
      return await guard((requireAwaited) => onConnection(work, requireAwaited));
    } catch (error) {
      if (error instanceof Error && isUnavailable(error)) options.onError(error);
      throw error;
    }
  };
  return {
    pool: () => ({ open: pool.totalCount, idle: pool.idleCount, waiting: pool.waitingCount }),
    query: (statement, name) => withConnection((connection) => run(connection, statement, name)),
    transaction: (work) => withConnection((connection) => transact(connection, work)),
    connect: async (applicationName) => {
      await primary?.known();
      const client = new pg.Client({ ...config, application_name: applicationName });
      client.on("error", noteBreak);
      clients.add(client);
      client.once("end", () => clients.delete(client));
      try {
        await client.connect();
        await prepareSession(client, { planning: "fresh" });
        return withErrorCodes(client);
      } catch (error) {
        breakOff(client);
        throw asConnectionError(error);
      }
    },
    unlessDown: (work) => {
      // Its caller may be gone when it fails.
      work.catch(() => undefined);
      return guard(() => work).catch((error: unknown) => {
        throw asUnavailable(error);
      });
    },
    unverifiedSslMode: hosts.find((host) => host.unverifiedSslMode)?.unverifiedSslMode,
    abandoned,
    abandon: () => {
      abandonment.abort();
      breakAll();
    },
    close: async () => {
      // A server that stops in the same moment may be faster than the goodbye; that is of no interest any more.
      pool.off("error", options.onError).on("error", () => undefined);
      await pool.end();
    },
  };
}

/** A connection of the pool, and who finds out when it is dead. */
interface Connection {
  readonly client: pg.PoolClient;
  readonly watch: ConnectionWatch | undefined;
  readonly outages: OutageWatch | undefined;
  readonly onAnswer: DatabaseOptions["onAnswer"];
}

/**
 * Ends sessions whose connections broke. PostgreSQL may not have started their last statements yet, and must not do so after
 * these were repeated: a job that was inserted again, and has ended since, would be inserted once more.
 */
async function endSessions(connection: Connection, broken: Set<Session>): Promise<void> {
  if (broken.size === 0) return;
  const sessions = [...broken];
  await run(
    connection,
    // Materialized: as a condition on all sessions, the function could end others too.
    sql`
    with session as materialized (
      select pid
        from pg_stat_activity
        join unnest(
               ${sessions.map((session) => session.pid)}::integer[],
               ${sessions.map((session) => session.startedAt)}::timestamptz[]
             ) as broken(pid, backend_start) using (pid, backend_start)
       -- A pooler in between may have given the session to this connection.
       where pid <> pg_backend_pid()
    )
    select pg_terminate_backend(pid) from session`,
  );
  for (const session of sessions) broken.delete(session);
}

async function run<Row extends object>(
  connection: Connection,
  statement: Statement,
  name?: string,
): Promise<readonly Row[]> {
  const { text, values } = statement.compile();
  const result = await send<Row>(connection, {
    text,
    values: [...values],
    ...(name && { name }),
  });
  return result.rows;
}

/** Connections whose last commit was answered without waiting for the synchronous standbys. */
const unreplicated = new WeakSet<pg.Client>();

async function send<Row extends object>(
  connection: Connection,
  query: pg.QueryConfig,
): Promise<pg.QueryResult<Row>> {
  const { client, watch, outages, onAnswer } = connection;
  const startMs = performance.now();
  try {
    const ask = (): Promise<pg.QueryResult<Row>> => client.query<Row>(query);
    const result = await (watch === undefined ? ask() : watch.answer(client, ask));
    outages?.heard();
    if (unreplicated.delete(client)) await run(connection, REQUIRE_REPLICATED);
    return result;
  } catch (error) {
    throw codedError(client, error);
  } finally {
    onAnswer?.(performance.now() - startMs);
  }
}

async function withClient<Result>(
  pool: pg.Pool,
  watch: ConnectionWatch | undefined,
  work: (client: pg.PoolClient) => Promise<Result>,
): Promise<Result> {
  let client = await acquire(pool);
  while (watch?.isSuspect(client) === true) {
    client.connection.stream.destroy();
    client.release(true);
    client = await acquire(pool);
  }
  let failure: unknown;
  try {
    return await work(client);
  } catch (error) {
    failure = error;
    throw error;
  } finally {
    watch?.used(client);
    // A connection that broke must not return to the pool.
    client.release(failure instanceof Error && isConnectionError(failure) ? failure : undefined);
  }
}

/** The driver's errors for statements on a broken connection have no code. */
function codedError(client: pg.Client, error: unknown): unknown {
  return client.connection.stream.destroyed ? asConnectionError(error) : error;
}

/** For a client whose caller sends statements itself. */
function withErrorCodes(client: pg.Client): pg.Client {
  const query = client.query.bind(client);
  return Object.assign(client, {
    query: (text: string, values?: unknown[]) =>
      query(text, values).catch((error: unknown) => {
        throw codedError(client, error);
      }),
  });
}

function acquire(pool: pg.Pool): Promise<pg.PoolClient> {
  return pool.connect().catch((error: unknown) => {
    // A pool that was closed does not come back.
    throw pool.ending ? error : asConnectionError(error);
  });
}

function transact<Result>(
  connection: Connection,
  work: (tx: Transaction) => Promise<Result>,
): Promise<Result> {
  return inTransaction(
    {
      query: (statement, name) => {
        gatherWrites(connection.client);
        return run(connection, statement, name);
      },
      commit: async () => (await send(connection, { text: "commit", values: [] })).command,
    },
    work,
  );
}

/** Sends the statements of this tick with one system call: each call wakes PostgreSQL, which costs more than a small statement. */
function gatherWrites({ connection: { stream } }: pg.PoolClient): void {
  if (stream.writableCorked > 0) return;
  stream.cork();
  process.nextTick(() => stream.uncork());
}

/**
 * A connection that breaks emits its error, which without a listener ends the process. Statements under way fail with the same
 * error, and later ones find the stream destroyed.
 */
function noteBreak(this: pg.Client, error: Error): void {
  asConnectionError(error);
  this.connection.stream.destroy();
}

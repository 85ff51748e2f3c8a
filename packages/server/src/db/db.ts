import assert from "node:assert/strict";

import pg from "pg";

import { readJson } from "../base/json/exact-json.ts";
import { answerWithin, breakOff, ConnectionWatch } from "./connection-watch.ts";
import { isConnectionError, isUnavailable } from "./errors.ts";
import { hostsOf, Primary } from "./primary.ts";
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
  /** Aborted by {@link abandon}. */
  readonly abandoned: AbortSignal;
  /** Breaks all connections off, and ends all waits for the database to come back. */
  abandon(): void;
  close(): Promise<void>;
}

export interface DatabaseOptions {
  /** A connection string, or the parts that the embedded PostgreSQL gives. */
  readonly connection: pg.ClientConfig;
  readonly connectionsMax: number;
  readonly applicationName: string;
  /** A statement that takes longer is cancelled by PostgreSQL. Absent: none is. */
  readonly statementMsMax?: number | undefined;
  /** steady: for batches by key, plans that do not depend on statistics; fresh: for filters and lists. Default steady. */
  readonly planning?: "steady" | "fresh" | undefined;
  /**
   * A statement that has no answer after this time is given up, and much earlier when PostgreSQL does not work on it: see
   * connection-watch.ts. Absent: statements may take any time, and dead connections are not looked for.
   */
  readonly answerMsMax?: number | undefined;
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

/**
 * The tables of a queue change faster than statistics: `baton.job` was empty when they were taken, and has a million rows
 * now, or the other way round. So the engine leaves PostgreSQL no choice that depends on them. Its statements name rows by
 * key, find them by index, and join batches by hash; nested loops over two batches, and scans of a whole table or index,
 * remain for where nothing else is possible. With statistics of an empty table, ending 1,000 attempts took 250 ms instead
 * of 15. Plans are made once for each connection: making one takes up to 3 ms.
 */
const STEADY_PLANS =
  "set enable_seqscan = off; set enable_bitmapscan = off; set enable_nestloop = off; " +
  "set plan_cache_mode = force_generic_plan; ";

/** A new connection, and the wait for a free one, may take so long. */
const CONNECT_MS_MAX = 5_000;

/** The client's side notices a host that is gone, also while no statement is under way. */
const CLIENT_SETTINGS = {
  connectionTimeoutMillis: CONNECT_MS_MAX,
  keepAlive: true,
  keepAliveInitialDelayMillis: 10_000,
};

/**
 * PostgreSQL's side notices a server that froze or vanished, and frees its locks and connections. Transactions wait for
 * their client for milliseconds only. Sent as statements, since poolers refuse startup options that they do not know;
 * unix sockets ignore what is about TCP.
 */
const SESSION_SETTINGS = `
  set idle_in_transaction_session_timeout = '10s';
  set tcp_keepalives_idle = 10;
  set tcp_keepalives_interval = 5;
  set tcp_keepalives_count = 3;
  set tcp_user_timeout = '20s';
  do $$
  begin
    set client_connection_check_interval = '2s';
  exception when invalid_parameter_value then
    null; -- PostgreSQL on Windows cannot check, and refuses.
  end $$;`;

/** Opens a pool. Connections are made when first needed. */
export function openDatabase(options: DatabaseOptions): Database {
  const servers = hostsOf(options.connection.connectionString ?? "");
  const config = {
    ...options.connection,
    ...(servers.length > 1 && { connectionString: servers[0] }),
    ...CLIENT_SETTINGS,
    types,
    application_name: options.applicationName,
  };
  const settings =
    SESSION_SETTINGS +
    (options.planning === "fresh" ? "" : STEADY_PLANS) +
    // Disabled nodes look expensive to PostgreSQL before 18, which must not start the JIT compiler.
    `set jit = off; set statement_timeout = ${options.statementMsMax ?? 0};`;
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
      const session = await prepareSession(client, settings);
      sessions.set(client, session);
      watch?.add(client, session.pid);
    },
  });
  pool.on("error", options.onError);
  const clients = new Set<pg.Client>();
  pool.on("connect", (client) => clients.add(client));
  pool.on("remove", (client) => clients.delete(client));
  const primary =
    servers.length === 1
      ? undefined
      : new Primary(servers, (connectionString) => {
          config.connectionString = connectionString;
          pool.options.connectionString = connectionString;
          // They lead to a server that was the primary, or never was.
          for (const client of clients) breakOff(client);
        });
  const abandonment = new AbortController();
  const { signal: abandoned } = abandonment;
  const withConnection = async <Result>(
    work: (connection: Connection) => Promise<Result>,
  ): Promise<Result> => {
    if (abandoned.aborted) throw new Error("Connection ended: the database was abandoned");
    try {
      await primary?.known();
      return await withClient(pool, watch, async (client) => {
        const connection = { client, watch, onAnswer: options.onAnswer };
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
      if (isConnectionError(error)) await primary?.find();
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
      client.on("error", ignoreBreak);
      clients.add(client);
      client.once("end", () => clients.delete(client));
      await client.connect();
      await prepareSession(client, SESSION_SETTINGS);
      return client;
    },
    abandoned,
    abandon: () => {
      abandonment.abort();
      for (const client of clients) breakOff(client);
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
  readonly onAnswer: DatabaseOptions["onAnswer"];
}

/** A session as PostgreSQL identifies it: pids are used again. */
interface Session {
  readonly pid: number;
  /** Text, as a `Date` has no microseconds. */
  readonly startedAt: string;
}

async function prepareSession(client: pg.Client, settings: string): Promise<Session> {
  const results = await answerWithin(client, CONNECT_MS_MAX, () =>
    client.query<Session>(`${settings}
      select pid, backend_start::text as "startedAt" from pg_stat_activity where pid = pg_backend_pid()`),
  );
  // Several statements have several results, which the types do not know.
  const session = [results].flat().at(-1)?.rows[0];
  assert(session !== undefined, "every session can see itself");
  return session;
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

async function send<Row extends object>(
  { client, watch, onAnswer }: Connection,
  query: pg.QueryConfig,
): Promise<pg.QueryResult<Row>> {
  const startMs = performance.now();
  try {
    const ask = (): Promise<pg.QueryResult<Row>> => client.query<Row>(query);
    return await (watch === undefined ? ask() : watch.answer(client, ask));
  } finally {
    onAnswer?.(performance.now() - startMs);
  }
}

async function withClient<Result>(
  pool: pg.Pool,
  watch: ConnectionWatch | undefined,
  work: (client: pg.PoolClient) => Promise<Result>,
): Promise<Result> {
  let client = await pool.connect();
  while (watch?.isSuspect(client) === true) {
    client.connection.stream.destroy();
    client.release(true);
    client = await pool.connect();
  }
  client.on("error", ignoreBreak);
  let failure: unknown;
  try {
    return await work(client);
  } catch (error) {
    failure = error;
    throw error;
  } finally {
    client.off("error", ignoreBreak);
    watch?.used(client);
    // A connection that broke must not return to the pool.
    client.release(failure instanceof Error && isConnectionError(failure) ? failure : undefined);
  }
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
 * A connection that breaks between two statements emits an event, which without a listener ends the process. Its next
 * statement fails, and that is what its user hears.
 */
function ignoreBreak(): void {}

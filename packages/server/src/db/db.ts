import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

import pg from "pg";

import { readJson } from "../base/json/exact-json.ts";
import type { ConnectionBudget, Share } from "./connection-budget.ts";
import { hostsOf } from "./connection-string.ts";
import { breakOff, ConnectionWatch } from "./connection-watch.ts";
import {
  asConnectionError,
  asRefusedCopy,
  asUnavailable,
  isConnectionError,
  isFull,
  isRefusal,
  isUnavailable,
} from "./errors.ts";
import { LoginClient, type Login } from "./login/client.ts";
import { logIn } from "./login/log-in.ts";
import { OutageWatch, type OutageWatchOptions } from "./outage-watch.ts";
import { isCancelledWait, REQUIRE_REPLICATED } from "./replication.ts";
import { poolerRoom, requireOwnSession, SharedSessions } from "./pooler.ts";
import { Primary } from "./primary.ts";
import { withRemedy } from "./providers.ts";
import {
  CONNECT_MS_MAX,
  endSessions,
  prepareSession,
  type Session,
  type SessionOptions,
} from "./session.ts";
import type { CompiledText, Db, Statement } from "./sql.ts";
import { inTransaction, type Transaction } from "./transaction.ts";
import { RefusedWrites } from "./refused-writes.ts";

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
  /** Lets `check` see each new connection of the pool before its first use, and refuse it by throwing. */
  checkConnections(check: (connection: Db) => Promise<void>): void;
  /** See {@link poolerRoom}. */
  poolerRoom(most: number): Promise<number>;
  /** The connection string in use, including its password. */
  url(): string | undefined;
  /** Waits for work that goes on through an outage. @throws AppError unavailable when the database is down */
  unlessDown<Result>(work: Promise<Result>): Promise<Result>;
  /** The `sslmode` of its connection string, if that does not fully verify the server. */
  readonly unverifiedSslMode: string | undefined;
  /** A sentence for each parameter of its connection string that has no effect. */
  readonly ignoredParameters: readonly string[];
  readonly refusedWrites: RefusedWrites;
  /** Aborted by {@link abandon}. */
  readonly abandoned: AbortSignal;
  /** Breaks all connections off, and ends all waits for the database to come back. */
  abandon(): void;
  close(): Promise<void>;
}

export interface DatabaseOptions extends SessionOptions, Pick<OutageWatchOptions, "askElsewhere"> {
  /** A connection string, or the parts that the embedded PostgreSQL gives. */
  readonly connection: Login;
  readonly connectionsMax: number | { readonly budget: ConnectionBudget; readonly share: Share };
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
export const CLIENT_SETTINGS = {
  types,
  connectionTimeoutMillis: CONNECT_MS_MAX,
  keepAlive: true,
  keepAliveInitialDelayMillis: 10_000,
};

/** The wait for another pool to close a connection: 3 s in all. */
const FULL_TRIES = 30;
const FULL_PAUSE_MS = 100;

/** Opens a pool. Connections are made when first needed. @throws AppError invalid_config: the connection string is wrong */
export function openDatabase(options: DatabaseOptions): Database {
  const { connectionString: given } = options.connection;
  const hosts = given === undefined ? [] : hostsOf(given);
  const config = {
    ...options.connection,
    connectionString: hosts[0]?.url,
    ...CLIENT_SETTINGS,
  };
  const { answerMsMax, connectionsMax } = options;
  const budget = typeof connectionsMax === "number" ? undefined : connectionsMax.budget;
  const watch =
    answerMsMax === undefined
      ? undefined
      : new ConnectionWatch({ connection: config, answerMsMax, onSilence: () => primary?.find() });
  const sessions = new WeakMap<pg.Client, Session>();
  const broken = new Set<Session>();
  const givenName = new URLSearchParams(given?.split("?")[1]).get("application_name");
  let checkConnection: ((connection: Db) => Promise<void>) | undefined;
  const prepare = async (
    client: pg.Client,
    name: string,
    own: SessionOptions,
  ): Promise<Session> => {
    await requireOwnSession(client, config);
    const startMs = performance.now();
    return prepareSession(client, givenName ?? name, { ...own, role: hosts[0]?.role }).catch(
      (error: unknown) => {
        // A full PgBouncer does not refuse: it lets the first statement wait.
        if (performance.now() - startMs > CONNECT_MS_MAX / 2) budget?.shrink(CONNECT_MS_MAX);
        throw error;
      },
    );
  };
  /** Makes a new connection. While there are too many, it tries again within a smaller budget. */
  const connecting = async <Client>(connect: () => Promise<Client>): Promise<Client> => {
    for (let triesLeft = FULL_TRIES; ; triesLeft -= 1) {
      try {
        // Not within the connection's time limit, which would hide a slow command as the cause.
        if (config.currentPassword && pool.totalCount === 0) await config.currentPassword.get();
        return await logIn(config.currentPassword, connect);
      } catch (error) {
        // A pool that was closed does not come back.
        if (pool.ending) throw error;
        // For a server that runs already this is an outage, and no fault of a call.
        if (error instanceof SharedSessions && budget !== undefined)
          throw asConnectionError(new Error(error.message));
        if (budget === undefined || !isFull(error) || triesLeft === 1)
          throw withRemedy(asConnectionError(error), config.connectionString);
        budget.shrink(0);
        await sleep(FULL_PAUSE_MS);
      }
    }
  };
  const pool = new pg.Pool({
    ...config,
    Client: LoginClient,
    // Statements of a transaction that need not wait for each other travel together.
    pipeline: true,
    idleTimeoutMillis: 60_000,
    // oxlint-disable-next-line typescript/no-misused-promises -- pg-pool awaits it before the first use of the connection
    onConnect: async (client) => {
      assert(client instanceof pg.Client, "the pool makes clients of the same module");
      noteBreaks(client);
      client.on("notice", (notice) => isCancelledWait(notice) && unreplicated.add(client));
      const session = await prepare(client, options.applicationName, options);
      sessions.set(client, session);
      watch?.add(client, session.pid);
      await checkConnection?.(queriesOn({ client, watch }));
    },
  });
  if (typeof connectionsMax === "number") pool.options.max = connectionsMax;
  else connectionsMax.budget.add(connectionsMax.share, pool);
  const acquire = (): Promise<pg.PoolClient> => connecting(() => pool.connect());
  pool.on("error", options.onError);
  const refusedWrites = new RefusedWrites();
  const clients = new Set<pg.Client>();
  pool.on("connect", (client) => clients.add(client));
  pool.on("remove", (client) => clients.delete(client));
  const breakAll = (): void => clients.forEach((client) => breakOff(client));
  const primary =
    hosts.length <= 1
      ? undefined
      : new Primary(hosts, config, (connectionString) => {
          config.connectionString = connectionString;
          pool.options.connectionString = connectionString;
          // The open connections lead to a server that is not the primary.
          breakAll();
        });
  const abandonment = new AbortController();
  const { signal: abandoned } = abandonment;
  const outages =
    options.failsFast === true
      ? new OutageWatch({
          connection: config,
          onMiss: () => void primary?.find(),
          askElsewhere: options.askElsewhere,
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
      return await withClient(acquire, watch, async (client) => {
        requireAwaited();
        const connection = { client, watch, outages, onAnswer: options.onAnswer };
        try {
          if (broken.size > 0) await endSessions(queriesOn(connection), broken);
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
      if (error instanceof Error) refusedWrites.note(error);
      if (error instanceof Error && isUnavailable(error)) options.onError(error);
      throw error;
    }
  };
  const connectSingle = async (applicationName: string): Promise<pg.Client> => {
    const client = new LoginClient(config);
    noteBreaks(client);
    clients.add(client);
    client.once("end", () => clients.delete(client));
    try {
      await client.connect();
      await prepare(client, applicationName, { planning: "fresh" });
      return withErrorCodes(client);
    } catch (error) {
      breakOff(client);
      throw error;
    }
  };
  return {
    pool: () => ({ open: pool.totalCount, idle: pool.idleCount, waiting: pool.waitingCount }),
    query: (statement, name) => withConnection((connection) => run(connection, statement, name)),
    transaction: (work) => withConnection((connection) => transact(connection, work)),
    connect: async (applicationName) => {
      await primary?.known();
      const giveBack = (await budget?.borrow()) ?? (() => undefined);
      try {
        return (await connecting(() => connectSingle(applicationName))).once("end", giveBack);
      } catch (error) {
        giveBack();
        throw error;
      }
    },
    checkConnections: (check) => {
      checkConnection = check;
    },
    poolerRoom: (most) => poolerRoom(config, most),
    url: () => config.connectionString,
    unlessDown: (work) => {
      // Its caller may be gone when it fails.
      work.catch(() => undefined);
      return guard(() => work).catch((error: unknown) => {
        throw asUnavailable(error);
      });
    },
    refusedWrites,
    unverifiedSslMode: hosts.find((host) => host.unverifiedSslMode)?.unverifiedSslMode,
    ignoredParameters: hosts[0]?.ignored ?? [],
    abandoned,
    abandon: () => {
      abandonment.abort();
      breakAll();
    },
    close: async () => {
      // PostgreSQL may stop at the same moment, and break the connections before they are closed. That is no error worth reporting.
      pool.off("error", options.onError).on("error", () => undefined);
      await pool.end();
    },
  };
}

/** A connection of the pool, with the watches that notice when it or the database stops answering. */
interface Connection {
  readonly client: pg.Client;
  readonly watch: ConnectionWatch | undefined;
  readonly outages?: OutageWatch | undefined;
  readonly onAnswer?: DatabaseOptions["onAnswer"];
}

function queriesOn(connection: Connection): Db {
  return { query: (statement, name) => run(connection, statement, name) };
}

async function run<Row extends object>(
  connection: Connection,
  statement: Statement,
  name?: string,
): Promise<readonly Row[]> {
  const first = name ? preparedTexts.get(name) : undefined;
  const { text, templates, values } = statement.compile(first);
  if (name && first === undefined) preparedTexts.set(name, { text, templates });
  // A connection refuses a second text under one name, so the other texts of a statement that varies are not prepared.
  const isPrepared = first === undefined || first.text === text;
  return (await send<Row>(connection, text, values, isPrepared ? name : undefined)).rows;
}

/** The first text of each prepared statement. */
const preparedTexts = new Map<string, CompiledText>();

/** Connections whose last commit was answered without waiting for the synchronous standbys. */
const unreplicated = new WeakSet<pg.Client>();

async function send<Row extends object>(
  connection: Connection,
  text: string,
  values: unknown[] = [],
  name?: string,
): Promise<pg.QueryResult<Row>> {
  const { client, watch, outages, onAnswer } = connection;
  const startMs = performance.now();
  try {
    const ask = (): Promise<pg.QueryResult<Row>> =>
      new Promise((resolve, reject) => {
        // The driver would copy a configuration object with all its property descriptors.
        const query = new pg.Query<Row>(text, values, (error, result) =>
          error ? reject(error) : resolve(result),
        );
        client.query(Object.assign(query, { name }));
      });
    const result = await (watch === undefined ? ask() : watch.answer(client, ask));
    outages?.heard();
    if (unreplicated.delete(client)) await run(connection, REQUIRE_REPLICATED);
    return result;
  } catch (error) {
    // The driver's stack trace begins at the socket, and would not show which code sent the statement.
    if (error instanceof Error) Error.captureStackTrace(error);
    throw asRefusedCopy(codedError(client, error));
  } finally {
    onAnswer?.(performance.now() - startMs);
  }
}

async function withClient<Result>(
  acquire: () => Promise<pg.PoolClient>,
  watch: ConnectionWatch | undefined,
  work: (client: pg.PoolClient) => Promise<Result>,
): Promise<Result> {
  let client = await acquire();
  while (watch?.isSuspect(client) === true) {
    client.connection.stream.destroy();
    client.release(true);
    client = await acquire();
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
export function codedError(client: pg.Client, error: unknown): unknown {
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
      commit: async () => (await send(connection, "commit")).command,
    },
    work,
  );
}

/** Sends the statements of this tick with one system call: each call wakes PostgreSQL, which costs more than a small statement. */
function gatherWrites({ connection: { stream } }: pg.Client): void {
  if (stream.writableCorked > 0) return;
  stream.cork();
  process.nextTick(() => stream.uncork());
}

/**
 * A connection that breaks emits its error, which without a listener ends the process. Statements under way fail with the same
 * error, and later ones find the stream destroyed.
 */
export function noteBreaks(client: pg.Client): void {
  client.on("error", (error) => {
    asConnectionError(error);
    client.connection.stream.destroy();
  });
}

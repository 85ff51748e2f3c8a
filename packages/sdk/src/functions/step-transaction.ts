/** `ctx.transaction`: commits the writes of a step or job together with its result, in the application's PostgreSQL. */
import { once } from "node:events";

import { BatonError, refuse } from "../base/errors.ts";
import { ownJson } from "../base/json-text.ts";
import { pause } from "../base/timeout.ts";
import { Fatal } from "../jobs/control-errors.ts";
import { JOB_RESULT_OFFSET } from "../outbox/job-result.ts";
import { refuseTransactionIn } from "../outbox/misplaced.ts";
import { firstId, type OutboxTransaction } from "../outbox/transaction.ts";
import { integerProblem, readValue, type LargeIntegers } from "../values/large-integers.ts";
import { messageOf } from "../worker/job-error.ts";

interface Attempt {
  readonly idempotencyKey: string;
  readonly signal: AbortSignal;
  /** The transaction belongs to a job's handler, and not to a step. */
  readonly isOfJob?: boolean;
  readonly largeIntegers: LargeIntegers;
}

type Work<Tx> = (tx: Tx) => Promise<unknown>;

/** What starts transactions of the type `Tx`. The compiler infers it from the last overload of each library. */
export type TransactionSource<Tx extends OutboxTransaction> =
  /** Your own function, as for another isolation level. */
  | ((work: Work<Tx>) => PromiseLike<unknown>)
  /** Prisma */
  | { $transaction(work: Work<Tx>): unknown }
  /** Postgres.js */
  | { begin(options: string, work: Work<Tx>): unknown }
  /** Kysely */
  | { transaction(): { execute(work: Work<Tx>): unknown } }
  /** TypeORM */
  | { transaction(isolation: "SERIALIZABLE", work: Work<Tx>): unknown }
  /** Drizzle, Knex */
  | { transaction(work: Work<Tx>): unknown }
  /** A pool of pg. The second signature lets the compiler find the first. */
  | { connect(): Promise<Tx>; connect(callback: never): void };

/**
 * Commits `run` at most once per key. The key's row is claimed first, so an overlapping attempt waits, and then reads the stored result.
 */
export async function runOnce(
  source: unknown,
  { idempotencyKey: key, signal, isOfJob = false, largeIntegers }: Attempt,
  run: (tx: unknown, transactionId: string) => unknown,
): Promise<unknown> {
  let finishedId: string | undefined;
  const work: Work<unknown> = async (tx) => {
    const transactionId = await firstId(tx, BEGIN, []);
    if (transactionId === undefined)
      throw misuse("needs the table baton_outbox.step_result; run baton outbox install");
    let text: string | undefined;
    if ((await firstId(tx, isOfJob ? CLAIM_OF_JOB : CLAIM, [key, transactionId])) === undefined) {
      text = await firstId(tx, READ, [key]);
    } else {
      const own = encode(await run(tx, transactionId), largeIntegers);
      signal.throwIfAborted();
      text = await firstId(tx, WRITE, [own, key, transactionId]);
      // The code has committed by itself. `Fatal` would claim that it had no effect. The next attempt finds the row, and fails for good.
      if (text === undefined && (await firstId(tx, READ_KEY, [key])) !== undefined)
        throw new BatonError("invalid_argument", `ctx.transaction ${STAYS_OPEN}`);
    }
    if (text !== undefined) finishedId = transactionId;
  };
  await transact(source, work, signal);
  if (finishedId === undefined) throw misuse(STAYS_OPEN);
  const committed = await readCommitted(source, key, finishedId);
  if (committed !== undefined) return decode(committed, largeIntegers);
  throw new Error(
    "the transaction of ctx.transaction did not commit; its database must commit it, or throw",
  );
}

/**
 * Asks PostgreSQL whether the transaction has committed, because libraries and wrappers can hide a failed commit. The transaction's status
 * reveals an outer transaction that is still open, and a missing row reveals a rollback to a savepoint. Errors are retried, because they
 * would otherwise fail a step whose writes have committed.
 */
async function readCommitted(
  source: unknown,
  key: string,
  transactionId: string,
): Promise<string | undefined> {
  for (let tries = 0; ; tries += 1) {
    let answer: { readonly text: string | undefined } | undefined;
    try {
      await transact(source, async (tx) => {
        answer = { text: await firstId(tx, READ_COMMITTED, [key, transactionId]) };
      });
      return answer?.text;
    } catch (error) {
      if (answer !== undefined) return answer.text;
      const delayMs = CHECK_DELAYS_MS[tries];
      if (delayMs === undefined) throw error;
      await pause(delayMs, undefined);
    }
  }
}

/** Undoes the transaction of a key if it has committed. Otherwise it claims that key, so that a late attempt writes nothing. */
export function undoOnce(
  source: unknown,
  key: string,
  own: Attempt,
  undo: (result: unknown, tx: unknown) => unknown,
): Promise<unknown> {
  return runOnce(source, own, async (tx, transactionId) => {
    if ((await firstId(tx, CLAIM, [key, transactionId])) !== undefined) return;
    const text = await firstId(tx, READ, [key]);
    if (text === undefined) throw new Fatal(COMMITTED_EARLY, { code: "result_lost" });
    await undo(decode(text, own.largeIntegers), tx);
  });
}

function decode(text: string, largeIntegers: LargeIntegers): unknown {
  return text === "" ? undefined : readValue(text, largeIntegers);
}

const STAYS_OPEN = "needs one transaction that stays open while its code runs";
const COMMITTED_EARLY =
  "the code of ctx.transaction has committed by itself, without a result; undo it by hand and skip this step";

/** The delays between retries of the commit check. Together they outlast a restart of PostgreSQL. */
const CHECK_DELAYS_MS = [0, 200, 1_000, 4_000, 10_000];
/** The longest delay that a timer accepts. */
const NO_LIMIT_MS = 2 ** 31 - 1;

/** Turns `synchronous_commit` on if the session has it off, because a database crash must not roll back a step that Baton has recorded. */
const BEGIN = `select pg_current_xact_id()::text as id,
         set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), true)
   where to_regclass('baton_outbox.step_result') is not null`;
const claim = (columns: string, values: string): string => `with claimed as (
    insert into baton_outbox.step_result (${columns}) select ${values} where pg_current_xact_id()::text = $2::text
        on conflict do nothing returning key)
  select key as id from claimed`;
const CLAIM = claim("key", "$1::text");
const CLAIM_OF_JOB = claim("key, created_at", `$1::text, clock_timestamp() + ${JOB_RESULT_OFFSET}`);
const READ = "select result as id from baton_outbox.step_result where key = $1::text";
const READ_KEY = "select key as id from baton_outbox.step_result where key = $1::text";
const READ_COMMITTED = `${READ} and pg_xact_status($2::text::xid8) = 'committed'`;
const WRITE = `with written as (
    update baton_outbox.step_result set result = $1::text
     where key = $2::text and pg_current_xact_id()::text = $3::text returning result)
  select result as id from written`;

/** Called inside the transaction, so that a result which is not JSON rolls the writes back. */
function encode(result: unknown, largeIntegers: LargeIntegers): string {
  if (result === undefined) return "";
  try {
    refuseTransactionIn("result", result);
    const json = ownJson("result", result, largeIntegers);
    const owner = "the task or function";
    const problem = integerProblem("result", json, { largeIntegers, owner });
    return problem === undefined ? json : refuse(problem);
  } catch (error) {
    throw new Fatal(messageOf(error), { code: "invalid_argument" });
  }
}

async function transact(
  source: unknown,
  work: Work<unknown>,
  signal?: AbortSignal,
): Promise<unknown> {
  if (has(source, "$transaction")) return transactInPrisma(source, work, signal);
  if (has(source, "begin")) return call(source, "begin", work);
  if (has(source, "executeQuery")) return call(call(source, "transaction"), "execute", work);
  if (has(source, "transaction")) {
    requirePool(source);
    return call(source, "transaction", work);
  }
  if (typeof source === "function") return Reflect.apply(source, undefined, [work]);
  // Concurrent steps would mix their transactions on a single client.
  if (!has(source, "connect") || isSingleClient(source))
    throw misuse(
      "needs a pool of pg, or a client of Kysely, Drizzle, Knex, Postgres.js, TypeORM or Prisma",
    );
  const client = await call(source, "connect");
  let isBroken = false;
  // A checked-out client has no error listener, so a lost connection would crash the process.
  const onError = (): void => void (isBroken = true);
  call(client, "on", "error", onError);
  try {
    await call(client, "query", "begin");
    await work(client);
    return await call(client, "query", "commit");
  } catch (error) {
    await Promise.resolve(call(client, "query", "rollback")).catch(onError);
    throw error;
  } finally {
    call(client, "release", isBroken);
    call(client, "off", "error", onError);
  }
}

/** Prisma ends a transaction after 5 s by default. This lifts that limit, and ends the transaction when the attempt is aborted instead. */
function transactInPrisma(source: unknown, work: Work<unknown>, signal?: AbortSignal): unknown {
  const bounded: Work<unknown> = async (tx) => {
    if (signal === undefined) return work(tx);
    signal.throwIfAborted();
    const ended = new AbortController();
    const aborted = once(signal, "abort", { signal: ended.signal });
    try {
      return await Promise.race([work(tx), aborted.then(() => signal.throwIfAborted())]);
    } finally {
      ended.abort();
    }
  };
  // Accelerate refuses timeouts beyond those of its plan.
  const isAccelerated = Reflect.get(Object(source), "$accelerate") !== undefined;
  const limits = isAccelerated ? {} : { timeout: NO_LIMIT_MS, maxWait: NO_LIMIT_MS };
  return call(source, "$transaction", bounded, limits);
}

/** Drizzle over a single client of pg runs all transactions on that connection, where one's rollback would undo the others. */
function requirePool(source: unknown): void {
  if (isSingleClient(Reflect.get(Object(source), "$client")))
    refuse("ctx.transaction needs Drizzle over a pool, got a single connection");
}

function isSingleClient(target: unknown): target is object {
  return has(target, "connect") && !("totalCount" in Object(target));
}

function has(target: unknown, method: string): boolean {
  return typeof Reflect.get(Object(target), method) === "function";
}

function call(target: unknown, method: string, ...given: unknown[]): unknown {
  const code: unknown = Reflect.get(Object(target), method);
  if (typeof code !== "function") throw misuse(`expected a method ${method} of its database`);
  return Reflect.apply(code, target, given);
}

function misuse(problem: string): Fatal {
  return new Fatal(`ctx.transaction ${problem}`, { code: "invalid_argument" });
}

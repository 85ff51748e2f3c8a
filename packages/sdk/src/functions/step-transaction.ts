/** `ctx.transaction`: commits the writes of a step together with its result, in the application's PostgreSQL. */
import { jsonText } from "../base/json-text.ts";
import { parseTrusted } from "../jobs/from-wire.ts";
import { Fatal } from "../jobs/control-errors.ts";
import { firstId, type OutboxTransaction } from "../outbox/transaction.ts";
import { messageOf } from "../worker/job-error.ts";

interface Attempt {
  readonly idempotencyKey: string;
  readonly signal: AbortSignal;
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

/** The row is claimed first, so an attempt that overlaps with another one waits for it, and then reads its result. */
export async function runOnce(
  source: unknown,
  { idempotencyKey: key, signal }: Attempt,
  run: (tx: unknown, transactionId: string) => unknown,
): Promise<unknown> {
  let text: string | undefined;
  await transact(source, async (tx) => {
    const transactionId = await firstId(tx, CHECK, []);
    if (transactionId === undefined)
      throw misuse("needs the table baton_outbox.step_result; run baton outbox install");
    if ((await firstId(tx, CLAIM, [key, transactionId])) === undefined) {
      text = await firstId(tx, READ, [key]);
      return;
    }
    const own = encode(await run(tx, transactionId));
    signal.throwIfAborted();
    text = await firstId(tx, WRITE, [own, key, transactionId]);
  });
  if (text === undefined) throw misuse("needs one transaction that stays open while its code runs");
  return decode(text);
}

/** Undoes the transaction of a key if it has committed. Otherwise it claims that key, so that a late attempt writes nothing. */
export function undoOnce(
  source: unknown,
  key: string,
  own: Attempt,
  undo: (result: unknown, tx: unknown) => unknown,
): Promise<unknown> {
  return runOnce(source, own, async (tx, transactionId) => {
    await firstId(tx, CLAIM, [key, transactionId]);
    const text = await firstId(tx, READ, [key]);
    if (text !== undefined) await undo(decode(text), tx);
  });
}

function decode(text: string): unknown {
  return text === "" ? undefined : parseTrusted(text, "result");
}

const CHECK = `select pg_current_xact_id()::text as id where to_regclass('baton_outbox.step_result') is not null`;
const CLAIM = `with claimed as (
    insert into baton_outbox.step_result (key) select $1::text where pg_current_xact_id()::text = $2::text
        on conflict do nothing returning key)
  select key as id from claimed`;
const READ = "select result as id from baton_outbox.step_result where key = $1::text";
const WRITE = `with written as (
    update baton_outbox.step_result set result = $1::text
     where key = $2::text and pg_current_xact_id()::text = $3::text returning result)
  select result as id from written`;

/** Inside the transaction, so that a result which is no JSON rolls the writes back. */
function encode(result: unknown): string {
  try {
    return result === undefined ? "" : jsonText("result", result);
  } catch (error) {
    throw new Fatal(messageOf(error), { code: "invalid_argument" });
  }
}

async function transact(source: unknown, work: Work<unknown>): Promise<unknown> {
  if (has(source, "$transaction")) return call(source, "$transaction", work);
  if (has(source, "begin")) return call(source, "begin", work);
  if (has(source, "executeQuery")) return call(call(source, "transaction"), "execute", work);
  if (has(source, "transaction")) return call(source, "transaction", work);
  if (typeof source === "function") return Reflect.apply(source, undefined, [work]);
  // Concurrent steps would mix their transactions on a single client.
  if (!has(source, "connect") || !("totalCount" in Object(source)))
    throw misuse(
      "needs a pool of pg, or a client of Kysely, Drizzle, Knex, Postgres.js, TypeORM or Prisma",
    );
  const client = await call(source, "connect");
  let isBroken = false;
  // A client outside its pool has no listener, so a lost connection would end the process.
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

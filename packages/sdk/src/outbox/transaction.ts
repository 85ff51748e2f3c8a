/** Writes an outbox entry through the transaction object of a driver or an ORM, without depending on any. */
import { BatonError } from "../base/errors.ts";
import { outboxProofOf, type OutboxProof } from "./proof.ts";

type Method = (...parameters: never[]) => unknown;

/** An open PostgreSQL transaction: a `pg` client after `BEGIN`, or the transaction object of one of these libraries. */
export type OutboxTransaction =
  /** pg, TypeORM */
  | { readonly query: Method }
  /** Kysely */
  | { readonly executeQuery: Method }
  /** Drizzle */
  | { readonly execute: Method }
  /** Knex */
  | { readonly raw: Method }
  /** Postgres.js */
  | { readonly unsafe: Method }
  /** Prisma */
  | { readonly $queryRawUnsafe: Method };

export interface InTransaction {
  /** The call takes effect if and only if this transaction commits. Needs the outbox: see docs/outbox.md. */
  readonly tx: OutboxTransaction;
}

/** What a call with `tx` has written. */
export interface OutboxHandle {
  readonly outboxId: string;
}

/** The name of the entries that are app events, see `entryOfEvent`. */
export const EVENT_ENTRY = "*app event";

/** The arguments of `baton_outbox.enqueue`. */
export interface NewEntry {
  readonly namespace: string;
  readonly kind: "job" | "run" | "signal";
  /** Of the task or the workflow; for a signal, the id of its run. */
  readonly name: string;
  /** JSON text. */
  readonly input: string;
  readonly options: object;
}

/** The server of the client that writes the entry. */
interface Server {
  readonly address: string;
}

/** Also true for `tx: undefined`, which must not pass for a call without a transaction. */
export function hasTransaction(options: unknown): options is InTransaction {
  return typeof options === "object" && options !== null && "tx" in options;
}

/** Separates `tx` from the other options. */
export function takeTransaction<Options>(given: Options | InTransaction): {
  readonly within?: InTransaction;
  readonly options: Options | { readonly tx?: never };
} {
  if (!hasTransaction(given)) return { options: given };
  const { tx, ...options } = given;
  return { within: { tx }, options };
}

/** @throws as {@link writeEntries} */
export async function writeEntry(to: Server, tx: unknown, entry: NewEntry): Promise<OutboxHandle> {
  const [handle] = await writeEntries(to, tx, [entry]);
  if (handle === undefined) throw new Error("the outbox answered one entry with no id");
  return handle;
}

/** @throws BatonError invalid_argument: `tx` is no open transaction, and nothing was written; invalid_config: see proof.ts; the driver's errors */
export async function writeEntries(
  to: Server,
  tx: unknown,
  entries: readonly NewEntry[],
): Promise<readonly OutboxHandle[]> {
  if (entries.length === 0) return [];
  const ids = await insert(tx, entries, outboxProofOf(to.address)).catch((error: unknown) => {
    const reasons = [error, Reflect.get(Object(error), "cause")].map(String);
    if (!reasons.some((reason) => reason.includes("kind_is_job_or_run"))) throw error;
    throw invalid("needs a newer outbox for signals; run baton outbox install again");
  });
  if (ids !== undefined) return ids.split(",").map((outboxId) => ({ outboxId }));
  throw invalid("must be an open transaction, got a pool or a connection outside a transaction");
}

/** @returns their ids, with commas; undefined outside a transaction */
async function insert(
  tx: unknown,
  entries: readonly NewEntry[],
  proof: OutboxProof | undefined,
): Promise<string | undefined> {
  const [first] = entries;
  const isProven = proof?.covers(tx) ?? true;
  // The fast path needs a well-formed name: in a text parameter, a lone surrogate would silently become another character.
  if (isProven && entries.length === 1 && first?.name.isWellFormed() && isIdleInTransaction(tx)) {
    const { kind, name, input, options, namespace } = first;
    const text = "select baton_outbox.enqueue($1, $2, $3::text, $4, $5)::text as id";
    return firstId(tx, text, [kind, name, input, JSON.stringify(options), namespace]);
  }
  // Two statements have the same id only inside one transaction. This finds pools, clients without BEGIN, and a transaction that
  // ends between the two, after which the insert would commit by itself.
  const where = isProven
    ? ""
    : " || concat(' ', current_database(), inet_server_addr(), inet_server_port())";
  const answer = await firstId(tx, `select pg_current_xact_id()::text${where} as id`, []);
  const [transactionId, ...database] = answer?.split(" ") ?? [];
  if (!isProven) await proof?.require(tx, database.join(" "), (text) => firstId(tx, text, []));
  return firstId(
    tx,
    `select string_agg(baton_outbox.enqueue(kind, name, input, options, namespace)::text, ',') as id
       from json_to_recordset($1::text::json) as entry(kind text, name text, input text, options jsonb, namespace text)
      where pg_current_xact_id()::text = $2::text`,
    [JSON.stringify(entries), transactionId ?? ""],
  );
}

/** Whether it is a `pg` client whose next statement is certain to run in a transaction: one is open, and no COMMIT can be under way. */
function isIdleInTransaction(tx: unknown): boolean {
  const member = (name: string): unknown => Reflect.get(Object(tx), name);
  const status = member("getTransactionStatus");
  if (
    typeof status !== "function" ||
    member("readyForQuery") !== true ||
    member("pipeline") === true
  )
    return false;
  return Reflect.apply(status, tx, []) === "T";
}

/** The column `id` of a statement's first row. Each parameter must appear once, and in order. */
export async function firstId(
  tx: unknown,
  text: string,
  values: string[],
): Promise<string | undefined> {
  const result: unknown = await send(tx, text, values);
  const rows: unknown = Array.isArray(result) ? result : Reflect.get(Object(result), "rows");
  if (!Array.isArray(rows)) throw unknownLibrary();
  const id: unknown = Reflect.get(Object(rows[0]), "id");
  return typeof id === "string" ? id : undefined;
}

/** The arguments of each library's method for raw SQL. Some have several of these methods, so the order matters. */
const METHODS: Readonly<Record<string, (text: string, values: string[]) => unknown[]>> = {
  $queryRawUnsafe: (text, values) => [text, ...values],
  unsafe: (text, values) => [text, values],
  executeQuery: (sql, parameters) => [
    {
      sql,
      parameters,
      query: { kind: "RawNode", sqlFragments: [sql], parameters: [] },
      queryId: {},
    },
  ],
  raw: (text, values) => [text.replaceAll(/\$\d/g, "?"), values],
  query: (text, values) => [text, values],
  // Drizzle takes parameters only in objects of its own classes. Hexadecimal literals need no escaping.
  execute: (text, values) => [
    text.replaceAll(/\$(\d)/g, (_, place: string) => {
      const hex = Buffer.from(values[Number(place) - 1] ?? "").toString("hex");
      return `convert_from(decode('${hex}', 'hex'), 'utf8')`;
    }),
  ],
};

export const SQL_METHODS: readonly string[] = Object.keys(METHODS);

function send(tx: unknown, text: string, values: string[]): unknown {
  for (const [name, argumentsOf] of Object.entries(METHODS)) {
    const method: unknown = Reflect.get(Object(tx), name);
    if (typeof method === "function") return Reflect.apply(method, tx, argumentsOf(text, values));
  }
  throw unknownLibrary();
}

function unknownLibrary(): BatonError {
  return invalid(
    "must be a transaction of pg, Kysely, Drizzle, Knex, Postgres.js, TypeORM or Prisma",
  );
}

function invalid(problem: string): BatonError {
  return new BatonError("invalid_argument", `option tx ${problem}`, { option: "tx" });
}

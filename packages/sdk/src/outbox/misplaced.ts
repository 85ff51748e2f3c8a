/** Refuses a transaction wherever a call would ignore it: the call's effect would survive the rollback. */
import { BatonError } from "../base/errors.ts";
import { isReference } from "../workflows/reference.ts";
import { hasTransaction, SQL_METHODS } from "./transaction.ts";

/** A property with one of these names is a transaction if it has any SQL method. Plain data, such as a blockchain's `tx`, has none. */
const NAMES: ReadonlySet<string> = new Set(["tx", "trx", "txn", "transaction"]);
/** Under any other name, an object is a transaction if it has all methods of one row. */
const SHAPES = [
  ["query", "escapeLiteral"], // pg
  ["executeQuery", "selectFrom"], // Kysely
  ["execute", "rollback"], // Drizzle
  ["raw", "rollback"], // Knex
  ["unsafe", "savepoint"], // Postgres.js
  ["query", "createQueryBuilder"], // TypeORM
  ["$queryRawUnsafe"], // Prisma
  ["afterCommit", "rollback"], // Sequelize
];
/** Levels of plain objects that are searched. */
const DEPTH_MAX = 3;
/** The names of methods that change something and take no transaction. */
const CHANGES =
  /^(apply|approve|backfill|cancel|change|create|delete|dismiss|pause|put|redrive|rerun|restart|resume|retry|revoke|set|skip|(un)?subscribe|trigger|undo|update)([A-Z]|$)/;
/** The methods that check their first three arguments for a transaction themselves. */
const SUBMITS = /^((enqueue|start)(Many)?|signal|send|emit)$/;

function holdsTransaction(value: unknown): boolean {
  try {
    return search(value, "", 0);
  } catch {
    // A getter or a proxy has thrown. Whoever reads the value next reports that.
    return false;
  }
}

function search(value: unknown, name: string, depth: number): boolean {
  if ((typeof value !== "object" && typeof value !== "function") || value === null) return false;
  if (Array.isArray(value) || isReference(value)) return false;
  const has = (method: string): boolean => {
    const member: unknown = Reflect.get(value, method);
    return typeof member === "function" && !isReference(member);
  };
  if (NAMES.has(name) && SQL_METHODS.some(has)) return true;
  if (SHAPES.some((shape) => shape.every(has))) return true;
  // An ORM's model can refer to its connection, and still be meant as data.
  if (depth === DEPTH_MAX || value.constructor !== Object) return false;
  return Object.keys(value).some((key) => search(Reflect.get(value, key), key, depth + 1));
}

/** For the options of calls that take no transaction there. @throws BatonError invalid_argument */
export function refuseTransaction(call: string, options: unknown): void {
  if (hasTransaction(options) || holdsTransaction(options))
    throw refusal(`${call} takes no transaction in this place`);
}

/** For a value that is sent as JSON. @throws BatonError invalid_argument */
export function refuseTransactionIn(name: string, value: unknown): void {
  if (holdsTransaction(value)) throw refusal(`${name} contains a database transaction`);
}

/** Makes the changing methods of an object reject a transaction in any argument that takes none. */
export function refusingTransactions<Api extends object>(api: Api): Api {
  for (const name of Object.getOwnPropertyNames(api)) {
    if (!CHANGES.test(name) && !SUBMITS.test(name)) continue;
    const first = SUBMITS.test(name) ? 3 : 0;
    const method: unknown = Reflect.get(api, name);
    if (typeof method !== "function") continue;
    Reflect.set(api, name, function (this: unknown, ...given: unknown[]): unknown {
      if (given.length > first && given.slice(first).some(holdsTransaction))
        return Promise.reject(refusal(`${name} takes no transaction in this place`));
      const result: unknown = Reflect.apply(method, this, given);
      return result;
    });
  }
  return api;
}

function refusal(problem: string): BatonError {
  const way =
    "pass { tx } as the options, after the input, of client.enqueue, enqueueMany, emit, runs.start, runs.startMany, runs.send or runs.signal";
  return new BatonError("invalid_argument", `${problem}; ${way}`, { option: "tx" });
}

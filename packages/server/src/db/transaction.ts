/**
 * Transactions in few round trips. `begin` travels together with the first statement, and statements that are sent without
 * waiting for each other (`Promise.all`) travel together: PostgreSQL runs them in the order in which they were sent. So
 * a transaction that reads, decides and writes takes three round trips, `commit` included, or two if it does not await its writes.
 */
import assert from "node:assert/strict";

import { errorCode } from "./error-code.ts";
import { sql, type Db } from "./sql.ts";

export interface Transaction extends Db {
  /** Runs a part of the transaction, by statements on `part`. When it throws, only that part is rolled back. */
  savepoint<Result>(work: (part: Transaction) => Promise<Result>): Promise<Result>;
  /**
   * Sends statements without waiting for their answers, so that `commit` travels with them. Each resolves at once, with no rows. Its
   * failure is thrown by the next awaited statement, or at the end of the transaction or part.
   *
   * @param take gets the real rows, whose type it declares, before the acts of `onCommit`. It must not throw
   */
  unawaited(take?: (rows: readonly never[]) => void): Db;
  /** Registers what to undo in this process if the transaction, or the part that this is, is rolled back. */
  onRollback(undo: () => void): void;
  /** Registers what to do in this process right after the commit. It must not throw. */
  onCommit(act: () => void): void;
}

/** A connection that is in no transaction. */
export interface TransactionConnection extends Db {
  /** @returns the command that PostgreSQL carried out: it answers the commit of a failed transaction with ROLLBACK */
  commit(): Promise<string>;
}

/** Runs `work` in one transaction: committed when it returns, rolled back when it throws. */
export async function inTransaction<Result>(
  connection: TransactionConnection,
  work: (tx: Transaction) => Promise<Result>,
): Promise<Result> {
  const begun = connection.query(sql`begin`);
  // If `begin` fails, the statements after it throw its error, because each awaits `begun`.
  begun.catch(() => undefined);
  let reason: unknown;
  const reasonFor = (error: unknown): unknown => (isAftermath(error) ? (reason ?? error) : error);
  const tx = new Part(reasonFor, async (statement, name) => {
    const answer = connection.query<never>(statement, name);
    answer.catch((error: unknown) => {
      if (!isAftermath(error)) reason = error;
    });
    await begun;
    return answer;
  });
  let result: Result;
  try {
    result = await work(tx);
    await begun;
    tx.end();
    const [command] = await Promise.all([connection.commit(), ...tx.answers]);
    if (command !== "COMMIT") throw new Error("a statement of the transaction had failed");
  } catch (error) {
    tx.undo();
    await connection.query(sql`rollback`).catch(() => undefined);
    throw reasonFor(error);
  }
  tx.committed();
  return result;
}

/** The same for work that sends at most one statement, which needs no `begin` and `commit`. It must not throw after that. */
export async function asOneStatement<Result>(
  db: Db,
  work: (tx: Transaction) => Promise<Result>,
): Promise<Result> {
  let isSent = false;
  const tx = new Part(
    (error) => error,
    (statement, name) => {
      assert(!isSent, "a second statement would commit apart from the first");
      isSent = true;
      return db.query(statement, name);
    },
  );
  let result: Result;
  try {
    result = await work(tx);
    await tx.answers[0];
  } catch (error) {
    tx.undo();
    throw error;
  }
  tx.committed();
  return result;
}

/** The same transaction. Its statements are sent at once, and answer only if `check` succeeds. */
export function readingAfter(tx: Transaction, check: Promise<void>): Transaction {
  return {
    query: async (statement, name) =>
      (await Promise.all([tx.query<never>(statement, name), check]))[0],
    savepoint: (work) => tx.savepoint((part) => work(readingAfter(part, check))),
    unawaited: (take) => tx.unawaited(take),
    onRollback: (undo) => tx.onRollback(undo),
    onCommit: (act) => tx.onCommit(act),
  };
}

/** Whether PostgreSQL refused a statement only because one before it in the transaction had failed. */
function isAftermath(error: unknown): boolean {
  return errorCode(error) === "25P02";
}

/** A transaction, or a part of one that can be rolled back alone. */
class Part implements Transaction {
  /** The error of the statement that has failed first, in place of its aftermath. */
  readonly #reasonFor: (error: unknown) => unknown;
  readonly #send: Db["query"];
  readonly #undos: (() => void)[] = [];
  readonly #acts: (() => void)[] = [];
  #isOver = false;
  /** The answers to the statements that were not awaited. */
  readonly answers: Promise<void>[] = [];

  constructor(reasonFor: (error: unknown) => unknown, send: Db["query"]) {
    this.#reasonFor = reasonFor;
    this.#send = send;
  }

  async query<Row extends object>(...statement: Parameters<Db["query"]>): Promise<readonly Row[]> {
    return this.#ask<Row>(...statement);
  }

  #ask<Row extends object>(...statement: Parameters<Db["query"]>): Promise<readonly Row[]> {
    // When one of several parallel statements fails, the code that sent the others may go on. It must not write after the rollback.
    if (this.#isOver) throw new Error("the transaction is over");
    return this.#send<Row>(...statement);
  }

  unawaited(take?: (rows: readonly never[]) => void): Db {
    return {
      query: async (statement, name) => {
        const answer = this.#ask<never>(statement, name).then(take);
        answer.catch(() => undefined);
        this.answers.push(answer);
        return [];
      },
    };
  }

  async savepoint<Result>(work: (part: Transaction) => Promise<Result>): Promise<Result> {
    const set = this.query(sql`savepoint part`);
    set.catch(() => undefined);
    const part = new Part(this.#reasonFor, (statement, name) => this.query(statement, name));
    try {
      const result = await work(part);
      await Promise.all([set, ...part.answers]);
      part.end();
      this.#undos.push(() => part.undo());
      this.#acts.push(() => part.committed());
      // Should that fail, so does the commit.
      this.query(sql`release savepoint part`).catch(() => undefined);
      return result;
    } catch (error) {
      part.undo();
      const undone = [
        this.query(sql`rollback to savepoint part`),
        this.query(sql`release savepoint part`),
      ];
      // When the connection broke, what happened first says why.
      await Promise.all(undone).catch(() => undefined);
      throw this.#reasonFor(error);
    }
  }

  onRollback(undo: () => void): void {
    if (this.#isOver) undo();
    else this.#undos.push(undo);
  }

  onCommit(act: () => void): void {
    this.#acts.push(act);
  }

  committed(): void {
    for (const act of this.#acts) act();
  }

  /** Takes no more statements. */
  end(): void {
    this.#isOver = true;
  }

  undo(): void {
    this.end();
    for (const undo of this.#undos.splice(0).toReversed()) undo();
  }
}

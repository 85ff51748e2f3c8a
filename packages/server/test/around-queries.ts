import type { Db } from "../src/db/db.ts";
import type { Transaction } from "../src/db/transaction.ts";

/** A transaction whose statements go through something of the test's. */
export function aroundQueries(tx: Transaction, queryOf: (on: Db) => Db["query"]): Transaction {
  return {
    query: queryOf(tx),
    unawaited: (take) => ({ query: queryOf(tx.unawaited(take)) }),
    savepoint: (work) => tx.savepoint((part) => work(aroundQueries(part, queryOf))),
    onRollback: (undo) => tx.onRollback(undo),
    onCommit: (act) => tx.onCommit(act),
  };
}

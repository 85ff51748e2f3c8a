import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aDatabase } from "../../test/database.ts";
import { suiteCleanup } from "../../test/suite.ts";
import type { Database } from "./db.ts";
import { sql } from "./sql.ts";

describe("a transaction", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  before(async () => {
    db = await aDatabase(cleanup);
    await db.query(sql`create table noted (number integer primary key)`);
  });
  const noted = async () =>
    (await db.query<{ number: number }>(sql`select number from noted order by number`)).map(
      (row) => row.number,
    );
  const note = (number: number) => sql`insert into noted values (${number})`;

  it("runs a prepared statement whose text varies, as those about a namespace do", async () => {
    const answers = await db.transaction(async (tx) => [
      await tx.query(sql`select 1 as number`, "varying"),
      await tx.query(sql`select 2 as number`, "varying"),
    ]);

    assert.deepEqual(answers, [[{ number: 1 }], [{ number: 2 }]]);
  });

  it("sends statements that do not wait for each other together, in their order", async () => {
    const answers = await db.transaction((tx) =>
      Promise.all([
        tx.query(note(1)),
        tx.query(sql`select count(*) as count from noted`),
        tx.query(note(2)),
        tx.query(sql`select count(*) as count from noted`),
      ]),
    );

    assert.deepEqual(answers, [[], [{ count: 1 }], [], [{ count: 2 }]]);
  });

  it("fails when a statement had failed whose error was not looked at", async () => {
    const transaction = db.transaction(async (tx) => {
      await tx.query(note(10));
      await tx.query(sql`select 1 / 0`).catch(() => undefined);
    });

    await assert.rejects(transaction, /a statement of the transaction had failed/);
    assert.equal((await noted()).includes(10), false);
  });

  it("commits nothing when a statement fails that was not awaited", async () => {
    const acts: string[] = [];

    const transaction = db.transaction(async (tx) => {
      tx.onCommit(() => acts.push("commit"));
      tx.onRollback(() => acts.push("rollback"));
      for (const number of [900, 900, 901]) await tx.unawaited().query(note(number));
    });

    await assert.rejects(transaction, { code: "23505" });
    assert.deepEqual([acts, (await noted()).includes(900)], [["rollback"], false]);
  });

  it("fails only the part of a statement that was not awaited, and hands over rows before the commit acts", async () => {
    const seen: unknown[] = [];

    await db.transaction(async (tx) => {
      const failing = tx.savepoint((part) => part.unawaited().query(sql`select 1 / 0`));
      await assert.rejects(failing, /division by zero/);
      tx.onCommit(() => seen.push("commit"));
      await tx.unawaited((rows) => seen.push(...rows)).query(sql`select 1 as one`);
    });

    assert.deepEqual(seen, [{ one: 1 }, "commit"]);
  });

  it("fails with the reason, not with what follows from it", async () => {
    const transaction = db.transaction(async (tx) => {
      await tx.query(sql`select 1 / 0`).catch(() => undefined);
      await tx.query(note(11));
    });

    await assert.rejects(transaction, { message: "division by zero" });
  });

  it("fails a part with the reason too, so that a bad item does not look like trouble of the database", async () => {
    await db.transaction(async (tx) => {
      const failing = tx.savepoint(async (part) => {
        await part.query(sql`select 1 / 0`).catch(() => undefined);
        await part.query(note(12));
      });

      await assert.rejects(failing, { message: "division by zero" });
    });
  });

  it("writes nothing more once one of several statements has failed", async () => {
    const late = Promise.withResolvers<unknown>();
    const transaction = db.transaction((tx) =>
      Promise.all([
        tx.query(sql`select 1 / 0`),
        tx
          .query(sql`select 1`)
          .catch(() => undefined)
          .then(async () => {
            await transactionIsOver;
            await tx.query(note(20)).catch(late.resolve);
          }),
      ]),
    );
    const transactionIsOver = transaction.catch(() => undefined);

    await assert.rejects(transaction, /division by zero/);
    assert.match(String(await late.promise), /the transaction is over/);
    assert.equal((await noted()).includes(20), false);
  });

  it("rolls a part back alone, also one within another", async () => {
    await db.transaction(async (tx) => {
      await tx.query(note(30));
      await tx
        .savepoint(async (outer) => {
          await outer.query(note(31));
          await outer.savepoint((inner) => inner.query(note(32)));
          await outer.query(sql`select 1 / 0`);
        })
        .catch(() => undefined);
      await tx.savepoint((part) => part.query(note(33)));
    });

    assert.deepEqual(
      (await noted()).filter((number) => number >= 30),
      [30, 33],
    );
  });

  it("undoes in this process what a rolled back part had registered, the latest first", async () => {
    const undone: string[] = [];
    const undo = (what: string) => () => undone.push(what);

    await db
      .transaction(async (tx) => {
        tx.onRollback(undo("first"));
        await tx.savepoint(async (part) => part.onRollback(undo("kept part")));
        const failing = tx.savepoint(async (part) => {
          part.onRollback(undo("failed part"));
          throw new Error("no");
        });
        await failing.catch(() => undone.push("caught"));
        throw new Error("no");
      })
      .catch(() => undefined);

    assert.deepEqual(undone, ["failed part", "caught", "kept part", "first"]);
  });

  it("does in this process, after the commit, what its parts had registered that were kept", async () => {
    const done: string[] = [];

    await db.transaction(async (tx) => {
      tx.onCommit(() => done.push("first"));
      await tx.savepoint(async (part) => part.onCommit(() => done.push("kept part")));
      const failing = tx.savepoint(async (part) => {
        part.onCommit(() => done.push("failed part"));
        throw new Error("no");
      });
      await failing.catch(() => undefined);
      done.push("before the commit");
    });
    await db
      .transaction(async (tx) => {
        tx.onCommit(() => done.push("rolled back"));
        throw new Error("no");
      })
      .catch(() => undefined);

    assert.deepEqual(done, ["before the commit", "first", "kept part"]);
  });
});

import assert from "node:assert/strict";

import type pg from "pg";

import { LIBRARIES } from "../../../../packages/server/test/outbox/libraries.ts";
import { decline, play } from "../functions.ts";
import type { HarmlessPrograms } from "../program.ts";
import { anOutbox, inTransaction } from "../transaction.ts";

export const TRANSACTIONS: HarmlessPrograms = {
  "a step in the application's own wrapper rolls back to a savepoint, and is compensated": {
    rows: ["`ctx.transaction` trusts", "The code of `ctx.transaction`"],
    outcome: { end: "failed (declined): no effects", rows: [{ cents: 5 }, { cents: -5 }] },
    async run(site) {
      const { pool } = await anOutbox(site);
      await pool.query("create table entry (cents int)");
      const wrapper = <Result>(work: (tx: pg.PoolClient) => Promise<Result>) =>
        inTransaction(pool, work);
      const book = async (tx: pg.PoolClient) => {
        await tx.query("savepoint trial; insert into entry values (9); rollback to trial");
        await tx.query("insert into entry values (5); release trial");
      };
      const compensate = async (_result: unknown, tx: pg.PoolClient) =>
        void (await tx.query("insert into entry values (-5)"));
      const end = await play(site, async (ctx) => {
        await ctx.transaction("book", wrapper, book, { compensate });
        await ctx.step("ship", decline(site));
      });
      return { end, rows: (await pool.query("select cents from entry order by cents desc")).rows };
    },
  },
  "steps with no timeout and with one of 30 days commit through Prisma": {
    rows: ["Prisma ends the transaction"],
    needs: "Prisma",
    isUnmixed: true,
    outcome: { end: "succeeded: book, book", rowCount: 2 },
    async run(site) {
      const { url, pool } = await anOutbox(site);
      const prisma =
        (await LIBRARIES["Prisma"]?.(pool, { connectionString: url })) ?? assert.fail();
      site.stage.after(() => prisma.close?.());
      const end = await play(site, async (ctx) => {
        for (const timeoutMs of [0, 30 * 86_400_000])
          await ctx.transaction("book", prisma.db, async () => site.effects.push("book"), {
            timeoutMs,
          });
      });
      return { end, rowCount: (await pool.query("select from baton_outbox.step_result")).rowCount };
    },
  },
};

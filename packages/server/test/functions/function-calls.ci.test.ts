/** Calls whose results reach their functions with the acknowledgement of their checkpoints. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it } from "node:test";

import { durable, Fatal, task } from "@baton/sdk";

import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

describe("a function that calls tasks in sequence", () => {
  const baton = new TestedBaton();
  const start = async (
    count: number,
    slots: number,
    during?: (n: number, runId: string) => unknown,
  ) => {
    const seen: string[] = [];
    const next = task({
      name: randomUUID(),
      run: async ({ n, runId }: { n: number; runId: string }) => {
        seen.push(`call ${n}`);
        await during?.(n, runId);
        return n;
      },
    });
    const made = durable({
      name: randomUUID(),
      run: async (_input, ctx) => {
        for (let n = 0; n < count; n += 1) {
          const result = await ctx.call(`call${n}`, next, { n, runId: ctx.run.id });
          await ctx.step(`note${n}`, () => seen.push(`note ${result}`));
        }
      },
    });
    await baton.worker({ tasks: [next], workflows: [made], slots });
    return { seen, id: (await baton.client.runs.start(made, null)).id };
  };
  const inTurn = (count: number) =>
    Array.from({ length: count }, (_, n) => [`call ${n}`, `note ${n}`]).flat();
  const countOf = async (table: string, id: string) =>
    (await baton.pool.query(`select from baton.${table} where run_id = $1`, [id])).rows.length;

  it("needs no job of its own for each result, and knows the numbers of its records", async () => {
    const { id, seen } = await start(25, 10);

    await baton.client.runs.wait(id);

    const { rows } = await baton.pool.query(
      `select distinct number - (head::json ->> 'after')::integer as distance
         from baton.function_record where run_id = $1 and head::json ->> 'kind' = 'step'`,
      [id],
    );
    assert.deepEqual([seen, rows], [inTurn(25), [{ distance: 1 }]]);
    assert.ok((await countOf("job_finished", id)) < 25 + 26);
  });

  it("leaves the only slot to its calls", async () => {
    const { id, seen } = await start(3, 1);

    await baton.client.runs.wait(id);

    assert.deepEqual(seen, inTurn(3));
  });

  it("is suspended during a long call", async () => {
    const { id, seen } = await start(3, 10, (n, runId) => baton.suspendedAt(runId, `call${n}`));

    await baton.client.runs.wait(id);

    assert.deepEqual(seen, inTurn(3));
  });

  it("gets the error of a call", async () => {
    const { id } = await start(3, 10, (n) => n === 2 && Promise.reject(new Fatal("declined")));

    assert.match((await baton.client.runs.wait(id)).error?.message ?? "", /declined/);
  });

  it("starts no step after a pause during a call", async () => {
    const pause = "update baton.run set paused_at = now(), paused_by = 'test' where id = $1";
    const { id, seen } = await start(
      3,
      10,
      (n, runId) => n === 2 && baton.pool.query(pause, [runId]),
    );

    await until(async () => seen.includes("call 2") && (await countOf("job", id)) === 0);
    const paused = [...seen];
    await baton.client.runs.resume(id);
    await baton.client.runs.wait(id);

    assert.deepEqual([paused, seen], [inTurn(3).slice(0, -1), inTurn(3)]);
  });

  it("starts no step after a cancel during a call", async () => {
    const { id, seen } = await start(
      3,
      10,
      (n, runId) => n === 2 && baton.client.runs.cancel(runId),
    );

    const { state } = await baton.client.runs.wait(id);

    assert.deepEqual([state, seen], ["cancelled", inTurn(3).slice(0, -1)]);
  });
});

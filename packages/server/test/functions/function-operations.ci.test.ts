/** Durable functions with the rest of the server: access rules, debouncing, limits, reconnects and retention. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable } from "@baton/sdk";

import type { Caller, Permission } from "../../src/base/scope.ts";
import type { Statement } from "../../src/db/sql.ts";
import { checkRecord } from "../../src/workflows/functions/domain/checkpoint.ts";
import { recordPrune } from "../../src/workflows/runs/store/run-retention.ts";
import { TestedBaton } from "./a-baton.ts";

describe("the runs of a durable function", () => {
  const baton = new TestedBaton();
  const echo = durable({ name: "echo", run: (input, ctx) => ctx.step("echo", () => input) });

  it("are debounced, and start with the last input", async () => {
    await baton.worker({ workflows: [echo] });
    const debounce = { key: "a", delay: "1h" };
    const first = await baton.client.runs.start(echo, 1, { debounce });
    const second = await baton.client.runs.start(echo, 2, { debounce });

    await baton.server.skipTime(3_600_000);

    assert.deepEqual([second.id, await first.result()], [first.id, 2]);
  });

  it("wait for their limit while another one sleeps", async () => {
    const single = durable({
      name: "single",
      limit: { count: 1 },
      run: (_input, ctx) => ctx.waitFor("go"),
    });
    await baton.worker({ workflows: [single] });
    const first = await baton.client.runs.start(single, null);
    const second = await baton.client.runs.start(single, null);
    await baton.client.runs.signal(second.id, { name: "go", payload: 2 });
    await baton.suspendedAt(first.id, "signal:go");
    assert.deepEqual(await baton.steps(second.id), []);

    await baton.client.runs.signal(first.id, { name: "go", payload: 1 });

    assert.deepEqual([await first.result(), await second.result()], [1, 2]);
  });

  it("go on when the worker's stream breaks at every step", async () => {
    const ran: number[] = [];
    const counting = durable({
      name: "counting",
      async run(_input, ctx) {
        for (let n = 1; n <= 5; n += 1) {
          await ctx.step("count", () => {
            // It reconnects with other slots, while the checkpoint is on its way.
            setImmediate(() => setImmediate(() => worker.setSlots(10 + n)));
            ran.push(n);
          });
        }
      },
    });
    const worker = await baton.worker({ workflows: [counting] });

    const run = await baton.client.runs.start(counting, null);

    await run.result();
    assert.deepEqual([ran, await baton.doubledSteps([run.id])], [[1, 2, 3, 4, 5], []]);
  });

  it("lose their histories only when they are gone", async () => {
    const waiting = durable({ name: "kept", run: (_input, ctx) => ctx.sleep("long", "900d") });
    await baton.worker({ workflows: [waiting] });
    const live = await baton.client.runs.start(waiting, null);
    await baton.suspendedAt(live.id, "long");
    const gone = await baton.client.runs.start(echo, 1);
    await gone.result();
    await baton.pool.query("delete from baton.run_finished where id = $1", [gone.id]);
    const db = {
      query: async (statement: Statement) => {
        const { text, values } = statement.compile();
        return (await baton.pool.query(text, [...values])).rows;
      },
    };

    await recordPrune(db, Date.now() + 86_400_000, 1_000);

    const { rows } = await baton.pool.query(
      "select distinct run_id from baton.function_record where run_id = any($1)",
      [[live.id, gone.id]],
    );
    assert.deepEqual(rows, [{ run_id: live.id }]);
  });
});

describe("the calls of a durable function", () => {
  const codeOf = (caller: Caller, kind: "task" | "workflow") =>
    checkRecord(
      { record: { name: "a", kind, state: "waiting" }, request: { [kind]: "pay" } },
      caller,
      100,
    ).record.error?.code;
  const as = (permissions: Permission[], tasks?: string[]): Caller => ({
    name: "w",
    permissions: new Set(permissions),
    tasks: tasks && new Set(tasks),
  });

  it("need the rights that the worker would need to start that work itself", () => {
    const callers = [
      as([]),
      as(["jobs:submit"]),
      as(["runs:start"]),
      as(["jobs:submit", "runs:start"], ["other"]),
      as(["jobs:submit"], ["pay"]),
    ];

    const allowed = callers.map((caller) =>
      (["task", "workflow"] as const).filter((kind) => codeOf(caller, kind) === undefined),
    );

    assert.deepEqual(allowed, [[], ["task"], ["workflow"], [], ["task"]]);
  });
});

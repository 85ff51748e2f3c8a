import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { durable, Fatal, task } from "@baton/sdk";

import { openDatabase } from "../../src/db/db.ts";
import { expireWork } from "../../src/engine/retention/dispatch/expire-work.ts";
import { TestedBaton } from "../functions/a-baton.ts";

describe("a child run whose work its parent has repeated or skipped", () => {
  const baton = new TestedBaton();
  const tries: string[] = [];
  const failuresLeft = new Map<string, number>();
  const charge = (order: string) => {
    tries.push(order);
    const left = failuresLeft.get(order) ?? 1;
    failuresLeft.set(order, left - 1);
    if (left > 0) throw new Fatal("declined");
  };
  const chargesOf = (order: string) => tries.filter((one) => one === order).length;
  const calling = (child: string) => ({
    name: `calls-${child}`,
    steps: { pay: { workflow: child, input: "${input}" } },
  });
  before(async () => {
    await baton.worker({
      tasks: [task({ name: "charge", run: charge })],
      workflows: [
        durable({
          name: "code",
          run: (order: string, ctx) => ctx.step("charge", () => charge(order)),
        }),
      ],
    });
    await baton.client.workflows.put({
      name: "graph",
      steps: { charge: { task: "charge", input: "${input}" } },
    });
    await baton.client.workflows.put(calling("graph"));
  });
  const aFailedRun = async (child: string, order: string) => {
    const { id } = await baton.client.runs.start({ definition: calling(child) }, order);
    await baton.client.runs.wait(id);
    const { rows } = await baton.pool.query(
      "select id from baton.run_finished where input = $1 and workflow in ('graph', 'code')",
      [JSON.stringify(order)],
    );
    return { id, childId: rows[0].id };
  };

  for (const child of ["graph", "code", "calls-graph"]) {
    for (const repair of ["restart", "skip"] as const) {
      it(`is not retried after a ${repair} above ${child}, but can be restarted`, async () => {
        const { runs } = baton.client;
        const order = `${child} ${repair}`;
        const { id, childId } = await aFailedRun(child, order);
        await (repair === "skip"
          ? runs.skip(id, "pay")
          : runs.restart(id, undefined, { decisions: [{ step: "*", answer: "again" }] }));
        assert.equal((await runs.wait(id)).state, "succeeded");
        const count = chargesOf(order);

        await assert.rejects(runs.retry(childId), {
          code: "change_refused",
          message: /superseded/,
        });

        const failed = { parentId: id, states: ["failed"] } as const;
        assert.equal((await runs.count(failed)).counts?.failed, 1);
        assert.equal((await runs.count({ ...failed, hideRepaired: true })).counts?.failed, 0);

        await runs.restart(childId, undefined, {
          decisions: [{ step: "charge@*", answer: "happened" }],
        });
        await runs.wait(childId);
        assert.equal(chargesOf(order), count + 1);
      });
    }
  }

  it("is not retried after retention has kept it beyond its day", async (t) => {
    const { runs } = baton.client;
    const { id, childId } = await aFailedRun("graph", "renewed");
    await runs.skip(id, "pay");
    await runs.wait(id);
    await baton.pool.query(
      "update baton.run_finished set finished_at = '2020-01-01Z' where id = $1",
      [childId],
    );
    const db = openDatabase({
      connection: { connectionString: baton.server.databaseUrl },
      connectionsMax: 1,
      applicationName: "test",
      onError: assert.ifError,
    });
    t.after(() => db.close());

    await expireWork(db, { finishedDays: 7, deadDays: 7 }, () => Promise.resolve())[
      "run_finished"
    ]?.();

    await assert.rejects(runs.retry(childId), /superseded/);
  });

  it("is recognised without a mark, as when the restart has cancelled it", async () => {
    const { runs } = baton.client;
    const { id, childId } = await aFailedRun("calls-graph", "unmarked");
    await runs.restart(id);
    await runs.wait(id);
    await baton.pool.query("delete from baton.run_command where kind = 'superseded'");

    await assert.rejects(runs.retry(childId), /superseded/);
  });

  it("is retried when its parent's retry has continued it, and it has failed again", async () => {
    const { runs } = baton.client;
    failuresLeft.set("twice", 2);
    const { id, childId } = await aFailedRun("graph", "twice");
    await runs.retry(id);
    await runs.wait(id);

    await runs.retry(childId);

    assert.equal((await runs.wait(childId)).state, "succeeded");
  });
});

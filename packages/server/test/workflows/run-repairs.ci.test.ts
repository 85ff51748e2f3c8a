/** What repairs of a run do to its approval links, variables and delay. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { runApart } from "../../src/engine/background/dispatch/run-apart.ts";
import { clockSkip } from "../../src/db/clock.ts";
import { sql } from "../../src/db/sql.ts";
import { expireWork } from "../../src/engine/retention/dispatch/expire-work.ts";
import { until } from "../until.ts";
import { AGAIN, deciding, job, RunBench } from "./a-run-bench.ts";

describe("a run that is repaired", () => {
  const bench = new RunBench();
  const ASKING = { ask: job("${links.approve}"), approve: { approval: {} } };
  const decide = async (request: number, isApproved = true) => {
    await until(() => bench.ran.length > request);
    const token = String(bench.ran[request]).split("/").at(-1) ?? "";
    return bench.operations.approvalDecide(token, { isApproved, comment: "" });
  };

  it("takes no link from before a restart", async () => {
    const runId = await bench.start({ steps: ASKING });
    await decide(0);
    await bench.over(runId);
    await bench.operations.runRestart(runId, "99999", { decisions: AGAIN });
    await assert.rejects(decide(0), { code: "approval_link_invalid" });
    await decide(1);
  });

  it("takes no link of an earlier iteration, or from before a rerun", async () => {
    const inner = { ...ASKING, approve: { approval: {}, needs: "ask" } };
    const runId = await bench.start({ steps: { all: { loop: { items: [1, 2] }, steps: inner } } });
    const asked = (count: number) =>
      until(
        async () =>
          bench.ran.length === count &&
          (await bench.operations.runGet(runId)).steps[2]?.state === "running",
      );
    await asked(1);
    await bench.operations.runSkip(runId, "approve");
    await asked(2);
    await assert.rejects(decide(0), { code: "approval_link_invalid" });
    await bench.operations.runRerun(runId, "ask", undefined, deciding({ all: "happened" }));
    await asked(3);
    await assert.rejects(decide(1), { code: "approval_link_invalid" });
    await decide(2);
  });

  it("takes the link that was sent after a retry of the same request", async () => {
    const runId = await bench.start({ steps: ASKING });
    await until(() => bench.ran.length > 0);
    await bench.operations.runCancel(runId, undefined);
    await bench.over(runId);
    await bench.operations.runRetry(runId);
    await decide(0);
  });

  it("begins a loop again with the variables from before it", async () => {
    const add = { set: { seen: "${variables.seen}${all.item.id}", last: "${all.item.last}" } };
    const steps = { all: { loop: { items: [{ id: 1, last: 1 }, { id: 2 }] }, steps: { add } } };
    const runId = await bench.start({ steps, variables: { seen: "" }, output: "${variables}" });
    await bench.operations.runRerun(runId, "all", undefined);
    assert.equal((await bench.over(runId)).output, '{"seen":"12","last":null}');
  });

  for (const command of ["runRetry", "runRestart"] as const) {
    it(`keeps the delay that was cancelled, with ${command}`, async () => {
      const definition = { name: "x", steps: { pay: { pass: 1 } } };
      const { runId } = await bench.operations.runStart({
        definition,
        input: "1",
        delayMs: 3_600_000,
      });
      await bench.operations.runCancel(runId, undefined);
      await bench.operations[command](runId, undefined);
      const { state, startsAt } = await bench.operations.runGet(runId);
      assert.deepEqual([state, startsAt !== undefined], ["running", true]);
    });
  }

  it("runs its unfinished compensations though its limit is full", async () => {
    const steps = {
      a: job("a", { compensate: job("undo") }),
      b: job("b", { needs: "a" }),
      go: { needs: "b", wait: { signal: "go" } },
    };
    const definition = { name: "limited", limit: { count: 1 }, steps };
    const failed = await bench.start(definition, null, ["b", "undo"]);
    await bench.over(failed);
    await bench.start(definition);
    await bench.operations.runRetry(failed);
    assert.equal((await bench.over(failed)).error?.code, "Error");
  });

  it("shows no output of the earlier generation after a restart with the latest version", async () => {
    const all = job("${item}", { each: [1, 2], parallelMax: 1, failuresMax: 1 });
    await bench.operations.workflowPut({ name: "generations", steps: { all } });
    const { runId } = await bench.operations.runStart({ workflow: "generations", input: "null" });
    await bench.over(runId);
    bench.failing = [1];
    await bench.operations.runRestart(runId, undefined, { isLatest: true, decisions: AGAIN });
    assert.equal((await bench.over(runId)).output, "[null,2]");
  });

  describe("whose child must wait for its limit to be continued", () => {
    const waitingChild = async (name: string) => {
      const hold = { if: "input.holds != null", wait: { signal: "go" } };
      const steps = {
        hold,
        a: job("a ${input.key}", { needs: "hold" }),
        b: job("b ${input.key}", { needs: "a" }),
      };
      await bench.operations.workflowPut({
        name,
        timeoutMs: 60_000,
        limit: { count: 1, key: "${input.key}" },
        steps,
      });
      const runId = await bench.start(
        { steps: { call: { workflow: name, input: { key: 1 } } } },
        null,
        ["b 1"],
      );
      await bench.over(runId);
      const holder = await bench.operations.runStart({
        workflow: name,
        input: '{"key":1,"holds":true}',
      });
      await bench.operations.runRetry(runId);
      await until(async () => (await bench.children(runId))[0]?.steps[2]?.state === "pending");
      const [{ id: childId } = assert.fail()] = await bench.children(runId);
      return { runId, childId, holderId: holder.runId };
    };

    it("starts the child's timeout with its permit", async () => {
      const { runId, childId, holderId } = await waitingChild("timed");
      assert.equal(
        (await bench.database.query(sql`select from baton.timer where run_id = ${childId}`)).length,
        0,
      );
      await bench.operations.runCancel(holderId, undefined);
      assert.equal((await bench.over(runId)).state, "succeeded");
    });

    it("lets the child begin anew under another key", async () => {
      const { runId, childId } = await waitingChild("keyed");
      await bench.operations.runRestart(childId, '{"key":2}', { decisions: AGAIN });
      await bench.over(runId);
      assert.equal(bench.ran.join(), "a 1,b 1,a 2,b 2");
    });
  });

  it("keeps its times, and the items that it may have to undo, beyond their retention", async () => {
    const inner = { each: [1], steps: { charge: job("charge", { compensate: job("refund") }) } };
    const steps = {
      all: { each: [1], steps: { inner } },
      go: { needs: "all", wait: { signal: "go" } },
    };
    const runId = await bench.start({ steps });
    await until(async () => (await bench.operations.runGet(runId)).steps[1]?.state === "running");
    const timesOf = async () =>
      (await bench.operations.runGet(runId)).steps.map(({ startedAt, finishedAt }) => [
        startedAt,
        finishedAt,
      ]);
    const times = await timesOf();
    await clockSkip(bench.database, 33 * 86_400_000);
    const tables = () =>
      bench.database.query(sql`select count(*) from pg_class where relname like 'run\\_step\\_2%'`);
    const before = await tables();
    await runApart(
      bench.database,
      "prune",
      expireWork(bench.database, { finishedDays: 7, deadDays: 30 }, () => Promise.resolve()),
    );
    assert.notDeepEqual(await tables(), before);
    assert.deepEqual(await timesOf(), times);
    await bench.operations.runCancel(runId, undefined);
    assert.deepEqual(
      [(await bench.over(runId)).state, bench.ran],
      ["cancelled", ["charge", "refund"]],
    );
  });

  it("does not wait for a day that does not exist", async () => {
    const runId = await bench.start(
      { steps: { a: { wait: { until: "${input}" } } } },
      "2099-02-30T00:00:00Z",
    );
    assert.equal((await bench.over(runId)).error?.code, "not_an_instant");
  });
});

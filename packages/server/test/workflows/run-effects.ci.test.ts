/** The keys, signals and unresolved steps of graphs under cancel, retry and restart. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { sql } from "../../src/db/sql.ts";
import { until } from "../until.ts";
import { job, RunBench } from "./a-run-bench.ts";

const undoable = (input: string, more: object = {}) =>
  job(input, { compensate: job(`undo ${input}`), ...more });

describe("the effects of a graph", () => {
  const bench = new RunBench();
  const callsOf = (input: string) => bench.calls.filter((call) => call.input === input);
  /** For each job with this input, the first one that had its key. */
  const keysOf = (input: string) =>
    callsOf(input).map(({ key }, _, all) => all.findIndex((one) => one.key === key));
  const endOf = async (runId: string) => {
    const { state, error, unresolved } = await bench.over(runId);
    return [state, error?.code, ...unresolved.map(({ step, reason }) => `${step} ${reason}`)];
  };
  const retry = async (runId: string, decisions?: { step: string; answer: string }[]) => {
    await bench.over(runId);
    await bench.operations.runRetry(runId, decisions);
    return endOf(runId);
  };
  const running = (input: string) => until(() => bench.held.get(input) !== undefined);
  const REPEAT_ALL = { decisions: [{ step: "*", answer: "again" }] };
  const SUCCEEDED = ["succeeded", undefined];
  const SAGA = { a: undoable("a"), b: undoable("b", { needs: "a" }) };

  it("keep the key and the job of a step in doubt, as the plan of the retry says", async () => {
    bench.doubted = ["b"];
    const runId = await bench.start({ steps: SAGA });
    assert.deepEqual(await endOf(runId), ["failed", "Error", "b in_doubt"]);
    const plan = await bench.operations.runRetryPlan(runId);

    assert.deepEqual(await retry(runId), SUCCEEDED);

    const [first, second] = callsOf("b");
    assert.deepEqual(second, { ...first, attempt: 2 });
    assert.deepEqual(keysOf("a"), [0, 1]);
    assert.deepEqual(plan.steps, [
      { step: "a", action: "run", idempotencyKey: callsOf("a")[1]?.key, isNewKey: true },
      { step: "b", action: "run", idempotencyKey: first?.key, isNewKey: false },
    ]);
    const { items } = await bench.operations.runHistoryGet(runId);
    assert.partialDeepStrictEqual(items[0], { jobId: first?.id, reason: "no money" });
  });

  it("have new keys in a rerun and a restart", async () => {
    const runId = await bench.start({ steps: SAGA });
    await bench.over(runId);
    await bench.operations.runRerun(runId, "b", undefined, [{ step: "a", answer: "happened" }]);
    await bench.over(runId);
    await bench.operations.runRestart(runId, undefined, REPEAT_ALL);
    assert.deepEqual(await endOf(runId), SUCCEEDED);
    assert.deepEqual(
      [keysOf("a"), keysOf("b")],
      [
        [0, 1],
        [0, 1, 2],
      ],
    );
  });

  it("keep keys and signals inside items that run again", async () => {
    const inner = {
      paid: { wait: { signal: "paid" } },
      mail: job("mail ${paid.output}", { idempotent: true }),
      c: undoable("c", { needs: "mail" }),
    };
    bench.doubted = ["c"];
    const runId = await bench.start(
      {
        steps: {
          a: undoable("a"),
          all: { each: [1], needs: "a", steps: inner },
          z: job("z", { needs: "all" }),
        },
      },
      null,
      ["z"],
    );
    await bench.operations.runSignal(runId, { name: "paid", payload: "7", id: undefined });
    assert.deepEqual(await endOf(runId), ["failed", "branches_failed", "all[0] in_doubt"]);

    const mail = { step: "mail*", answer: "keep" };
    const doubted = { step: "c@*", answer: "again" };
    assert.deepEqual(await retry(runId, [mail, doubted]), ["failed", "Error"]);
    assert.deepEqual(await retry(runId, [mail]), SUCCEEDED);

    assert.deepEqual([keysOf("mail 7"), keysOf("c")], [[0], [0, 0, 2]]);
  });

  it("keep the signal of an item that was undone as a whole", async () => {
    const steps = { paid: { wait: { signal: "paid" } }, mail: job("mail ${paid.output}") };
    const runId = await bench.start(
      {
        steps: {
          all: { each: [1], steps, compensate: job("undo") },
          z: job("z", { needs: "all" }),
        },
      },
      null,
      ["z"],
    );
    await bench.operations.runSignal(runId, { name: "paid", payload: "7", id: undefined });
    assert.deepEqual(await retry(runId), SUCCEEDED);
    assert.deepEqual(keysOf("mail 7"), [0, 1]);
  });

  it("keep an approval only for the same request", async () => {
    const steps = {
      a: undoable("a"),
      same: { needs: "a", approval: { title: "Pay?" } },
      other: { approval: { title: "Pay ${a.output}?" } },
      z: job("z", { needs: ["same", "other"] }),
    };
    bench.held.set("a", undefined);
    const runId = await bench.start({ steps }, null, ["z"]);
    await running("a");
    await bench.held.get("a")?.("succeeded");
    for (const step of ["same", "other"])
      await bench.operations.runSignal(runId, {
        name: `approval:${step}`,
        payload: "{}",
        id: undefined,
      });
    await bench.over(runId);

    await bench.operations.runRetry(runId);

    const states = async () =>
      (await bench.operations.runGet(runId)).steps.slice(0, 3).map(({ state }) => state);
    await until(async () => (await states())[0] === "succeeded");
    assert.deepEqual(await states(), ["succeeded", "succeeded", "running"]);
  });

  it("are undone after repeated cancels, and the interrupted step does not run again", async () => {
    bench.held.set("b", undefined);
    const runId = await bench.start({ steps: SAGA, finally: { last: job("last") } });
    await running("b");
    await bench.operations.runCancel(runId, undefined);
    await bench.operations.runCancel(runId, undefined);
    await bench.held.get("b")?.("cancelled");

    assert.deepEqual(await endOf(runId), ["cancelled", "run_cancelled", "b in_doubt"]);
    assert.deepEqual(bench.ran, ["a", "b", "undo a", "last"]);
  });

  it("are named after a forced cancel, and can be undone one by one", async () => {
    bench.held.set("b", undefined);
    const runId = await bench.start({ steps: SAGA, finally: { last: job("last") } });
    await running("b");
    await bench.operations.runCancel(runId, undefined, true);
    await bench.held.get("b")?.("cancelled");
    assert.deepEqual(await endOf(runId), [
      "cancelled",
      "compensation_failed",
      "a not_compensated",
      "b in_doubt",
    ]);

    await bench.operations.runUndo(runId, "b");
    await bench.operations.runUndo(runId, "a");

    assert.deepEqual(await endOf(runId), ["cancelled", "run_cancelled"]);
    assert.deepEqual(bench.ran, ["a", "b", "b", "undo b", "undo a"]);
  });

  it("are undone with the values of their own iteration, and start no second failure workflow", async () => {
    await bench.operations.workflowPut({ name: "alarm", steps: { a: { pass: 1 } } });
    const pay = job("pay ${all.item}", {
      optional: true,
      compensate: job("undo ${all.item} of ${pay.output}"),
    });
    bench.doubted = ["pay x"];
    const runId = await bench.start(
      {
        onFailure: "alarm",
        steps: {
          all: { loop: { items: ["x", "y"] }, steps: { pay } },
          z: job("z", { needs: "all" }),
        },
      },
      null,
      ["z"],
    );
    await bench.over(runId);

    await bench.operations.runUndo(runId, "pay[0]");

    assert.deepEqual(await endOf(runId), ["failed", "Error"]);
    assert.deepEqual(bench.ran.slice(-2), ["pay x", "undo x of pay x"]);
    assert.equal(
      (await bench.operations.runList({ filter: { workflow: "alarm" } })).items.length,
      1,
    );
  });

  it("do not run again when they are dismissed as standing", async () => {
    const runId = await bench.start({ steps: SAGA }, null, ["b", "undo a"]);
    assert.deepEqual(await endOf(runId), [
      "failed",
      "compensation_failed",
      "a compensation_failed",
    ]);
    await bench.operations.runDismiss(runId, "a", "happened");
    assert.deepEqual(await endOf(runId), ["failed", "Error"]);
    assert.deepEqual(await retry(runId), SUCCEEDED);
    assert.deepEqual(keysOf("a"), [0]);
  });

  it("stay named after a restart, until they are dismissed", async () => {
    bench.held.set("b", undefined);
    const runId = await bench.start({ steps: SAGA });
    await running("b");
    await bench.operations.runRestart(runId, undefined, REPEAT_ALL);
    await bench.held.get("b")?.("cancelled");
    assert.deepEqual(await endOf(runId), [...SUCCEEDED, "a not_compensated", "b in_doubt"]);
    await assert.rejects(bench.operations.runUndo(runId, "a"), { code: "change_refused" });
    await bench.operations.runDismiss(runId, "a");
    assert.deepEqual(await endOf(runId), [...SUCCEEDED, "b in_doubt"]);
  });

  it("are not in doubt when a running step is skipped as happened", async () => {
    bench.held.set("b", undefined);
    const runId = await bench.start({ steps: SAGA });
    await running("b");

    await bench.operations.runSkip(runId, "b", [
      { step: "b", answer: "happened" },
      { step: "a", answer: "happened" },
    ]);
    await bench.held.get("b")?.("succeeded");

    assert.deepEqual([await endOf(runId), bench.ran], [SUCCEEDED, ["a", "b"]]);
  });

  it("are named when the run breaks", async () => {
    bench.held.set("b", undefined);
    const runId = await bench.start({ steps: SAGA });
    await running("b");
    // No decision can save the entry that undoes the step.
    await bench.database.query(
      sql`alter table baton.run_value add constraint broken check (false) not valid`,
    );
    await bench.held.get("b")?.("succeeded");
    assert.deepEqual(await endOf(runId), [
      "failed",
      "owner_failed",
      "a not_compensated",
      "b in_doubt",
    ]);
    await bench.database.query(sql`alter table baton.run_value drop constraint broken`);
    const facts = [
      { step: "a", answer: "happened" },
      { step: "b", answer: "never_happened" },
    ];
    assert.deepEqual(await retry(runId, facts), SUCCEEDED);
    assert.deepEqual(keysOf("b"), [0, 0]);
  });
});

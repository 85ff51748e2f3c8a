/** What the model leaves to the database: commands, signals and compensations that cross from a run to its children. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { RUN_DESCENDANTS_MAX } from "../../src/base/limits.ts";
import { sql } from "../../src/db/sql.ts";
import { until } from "../until.ts";
import { job, RunBench } from "./a-run-bench.ts";

const forEach = (steps: object, more: object = {}) => ({
  all: { each: "${input}", parallelMax: 1, steps, ...more },
});
const ORDER = { charge: job("charge ${item}"), mail: job("mail ${item}", { needs: "charge" }) };
const REFUNDED = {
  ...ORDER,
  charge: { ...ORDER.charge, compensate: job("undo ${charge.output}") },
};

describe("a run with children", () => {
  const bench = new RunBench();
  const statesOf = async (runId: string, step: string) =>
    (await bench.children(runId)).map(
      ({ steps }) => steps.find(({ name }) => name === step)?.state,
    );
  const untilStates = (runId: string, step: string, expected: string) =>
    until(async () => (await statesOf(runId, step)).join() === expected);

  it("continues its items when it is retried", async () => {
    const runId = await bench.start({ steps: forEach(ORDER) }, [1, 2, 3], ["mail 2"]);
    assert.equal((await bench.over(runId)).state, "failed");
    await bench.operations.runRetry(runId);
    assert.equal((await bench.over(runId)).output, '["mail 1","mail 2","mail 3"]');
    assert.equal(bench.ran.join(), "charge 1,mail 1,charge 2,mail 2,mail 2,charge 3,mail 3");
  });

  it("continues when the dead job of an item is redriven", async () => {
    const runId = await bench.start({ steps: forEach(ORDER) }, [1, 2], ["mail 1"]);
    await bench.over(runId);
    const dead = bench.jobIds.get("mail 1") ?? "";
    await bench.operations.redrive(dead);
    assert.equal((await bench.over(runId)).state, "succeeded");
    assert.equal(bench.ran.join(), "charge 1,mail 1,mail 1,charge 2,mail 2");
    await assert.rejects(bench.operations.redrive(dead), { code: "change_refused" });
  });

  describe("that has failed with a child workflow", () => {
    const failed = async () => {
      const steps = { charge: job("charge"), mail: job("mail", { needs: "charge" }) };
      await bench.operations.workflowPut({ name: "child", limit: { count: 1 }, steps });
      const runId = await bench.start({ steps: { call: { workflow: "child" } } }, null, ["mail"]);
      await bench.over(runId);
      const [{ id: childId } = assert.fail()] = await bench.children(runId);
      return { runId, childId };
    };

    it("continues that child", async () => {
      const { runId } = await failed();
      await bench.operations.runRetry(runId);
      assert.equal((await bench.over(runId)).output, '"mail"');
      assert.deepEqual(bench.ran, ["charge", "mail", "mail"]);
    });

    it("takes the result of a child that was retried by hand", async () => {
      const { runId, childId } = await failed();
      await bench.operations.runRetry(childId);
      await bench.over(childId);
      await bench.operations.runRetry(runId);
      assert.equal((await bench.over(runId)).output, '"mail"');
      assert.deepEqual(bench.ran, ["charge", "mail", "mail"]);
    });

    it("starts no second child in place of one that was deleted, until the step is rerun", async () => {
      const { runId, childId } = await failed();
      await bench.operations.runRemove(childId);
      await bench.operations.runRetry(runId);
      assert.equal((await bench.over(runId)).error?.code, "child_run_gone");
      await bench.operations.runRerun(runId, "call", undefined);
      await bench.over(runId);
      assert.deepEqual(bench.ran, ["charge", "mail", "charge", "mail"]);
    });
  });

  it("starts a child on retry that could not start before", async () => {
    const steps = { one: { workflow: "late" }, many: { workflow: "late", each: [1] } };
    const runId = await bench.start({ steps });
    await bench.over(runId);
    await bench.operations.workflowPut({ name: "late", steps: { a: { pass: 7 } } });
    await bench.operations.runRetry(runId);
    assert.equal((await bench.over(runId)).output, '{"one":7,"many":[7]}');
  });

  it("gives a child the defaults of its schema, and fails with an input that does not fit", async () => {
    const inputSchema = { type: "object", properties: { currency: { default: "EUR" } } };
    await bench.operations.workflowPut({
      name: "typed",
      inputSchema,
      steps: { a: { pass: "${input}" } },
    });
    const steps = { all: { workflow: "typed", each: [{}, 1], input: "${item}", failuresMax: 1 } };
    assert.equal(
      (await bench.over(await bench.start({ steps }))).output,
      '[{"currency":"EUR"},null]',
    );
  });

  it("undoes a failed item at once, and then the others from the last", async () => {
    const runId = await bench.start({ steps: forEach(REFUNDED) }, [1, 2, 3], ["mail 3"]);
    assert.equal((await bench.over(runId)).error?.code, "branches_failed");
    assert.deepEqual(bench.ran.slice(6), ["undo charge 3", "undo charge 2", "undo charge 1"]);
  });

  it("repeats no charge until its failed refund has succeeded", async () => {
    const runId = await bench.start(
      { steps: forEach(REFUNDED) },
      [1, 2],
      ["mail 2", "undo charge 1"],
    );
    assert.equal((await bench.over(runId)).error?.code, "compensation_failed");
    await assert.rejects(bench.operations.runRerun(runId, "all", undefined), {
      code: "change_refused",
    });
    bench.ran = [];
    await bench.operations.runRetry(runId);
    assert.equal((await bench.over(runId)).error?.code, "branches_failed");
    await bench.operations.runRetry(runId, [{ step: "*", answer: "again" }]);
    assert.equal((await bench.over(runId)).state, "succeeded");
    assert.equal(bench.ran.join(), "undo charge 1,charge 1,mail 1,charge 2,mail 2");
  });

  it("does not replace a child workflow whose refund has failed", async () => {
    const inner = {
      charge: job("charge", { compensate: job("refund") }),
      mail: job("mail", { needs: "charge" }),
    };
    const call = { needs: "reserve", workflow: "pay", definition: { name: "pay", steps: inner } };
    const steps = { reserve: job("reserve", { compensate: job("release") }), call };
    const runId = await bench.start({ steps }, null, ["mail", "refund"]);
    assert.equal((await bench.over(runId)).error?.code, "child_compensation_failed");
    await assert.rejects(bench.operations.runRetry(runId), /Retry that run first/);
    await assert.rejects(bench.operations.runSkip(runId, "call"), /has unfinished compensations/);
    const [{ id: childId } = assert.fail()] = await bench.children(runId);
    await bench.operations.runRetry(childId);
    await bench.over(childId);
    await bench.operations.runRerun(runId, "call", undefined);
    assert.equal((await bench.over(runId)).state, "succeeded");
    assert.equal(bench.ran.join(), "reserve,charge,mail,refund,release,refund,reserve,charge,mail");
  });

  it("refuses to repair an item alone that it would then not undo", async () => {
    const steps = { ...forEach(REFUNDED, { failuresMax: 1 }), go: { wait: { signal: "go" } } };
    const runId = await bench.start({ steps }, [1], ["mail 1"]);
    await until(async () => (await bench.operations.runGet(runId)).steps[0]?.state === "succeeded");
    const [{ id: itemId } = assert.fail()] = await bench.children(runId);
    await assert.rejects(bench.operations.runRetry(itemId), /Retry or rerun its parent/);
    await assert.rejects(
      bench.operations.runRestart(itemId, undefined),
      /Retry or rerun its parent/,
    );
  });

  it("does not tolerate an item whose refund has failed", async () => {
    const failing = ["mail 1", "undo charge 1", "undo charge 1"];
    const runId = await bench.start({ steps: forEach(REFUNDED, { failuresMax: 1 }) }, [1], failing);
    assert.equal((await bench.over(runId)).error?.code, "compensation_failed");
  });

  it("stays failed when it has undone its steps and its finally is repaired", async () => {
    const steps = { charge: job("charge", { compensate: job("undo") }) };
    const runId = await bench.start({ steps, finally: { mail: job("mail") } }, null, ["mail"]);
    await bench.over(runId);
    await bench.operations.runSkip(runId, "mail");
    assert.equal((await bench.over(runId)).error?.code, "run_undone");
  });

  it("goes on when an operator has undone a step by hand", async () => {
    const steps = {
      charge: job("charge", { compensate: job("undo") }),
      mail: job("mail", { needs: "charge" }),
    };
    const runId = await bench.start({ steps }, null, ["mail", "undo"]);
    await bench.over(runId);
    await bench.operations.runSkip(runId, "charge.compensate");
    assert.equal((await bench.over(runId)).error?.code, "Error");
    await bench.operations.runRetry(runId);
    await bench.over(runId);
    assert.deepEqual(bench.ran, ["charge", "mail", "undo", "charge", "mail"]);
  });

  it("hands each signal to one item, also one that came early", async () => {
    const inner = {
      inner: { each: ["${item}"], steps: { paid: { wait: { signal: "constructor" } } } },
    };
    const steps = { first: { wait: { signal: "go" } }, ...forEach(inner, { needs: "first" }) };
    const runId = await bench.start({ steps }, [1, 2]);
    const signal = (name: string, payload: string) =>
      bench.operations.runSignal(runId, { name, payload });
    await signal("constructor", "9007199254740993");
    await signal("go", "null");
    await untilStates(runId, "inner", "succeeded,running");
    await signal("constructor", "2");
    assert.equal((await bench.over(runId)).output, "[[9007199254740993],[2]]");
  });

  it("lets people approve its items, by their own links and through the run", async () => {
    const steps = forEach({ ask: job("${links.approve}"), approve: { approval: {} } });
    const runId = await bench.start({ steps, output: "${all.state}" }, [1, 2, 3]);
    const approve = (url: unknown) =>
      bench.operations.approvalDecide(String(url).split("/").at(-1) ?? "", {
        isApproved: true,
        comment: "",
      });
    await untilStates(runId, "ask", "succeeded");
    await approve(bench.ran[0]);
    await untilStates(runId, "ask", "succeeded,succeeded");
    await approve((await bench.operations.runApprovalLink(runId, "approve")).url);
    await untilStates(runId, "ask", "succeeded,succeeded,succeeded");
    await bench.operations.runSignal(runId, { name: "approval:approve", payload: "{}" });
    assert.equal((await bench.over(runId)).state, "succeeded");
  });

  describe("that is paused", () => {
    const held = { go: { wait: { signal: "go" } }, after: job("after", { needs: "go" }) };
    const pauseInItem = async (definition: object) => {
      const runId = await bench.start(definition, [1]);
      await untilStates(runId, "go", "running");
      await bench.operations.runPause(runId, undefined);
      await bench.operations.runSignal(runId, { name: "go", payload: "1" });
      assert.deepEqual(
        [await statesOf(runId, "go"), await statesOf(runId, "after")],
        [["succeeded"], ["pending"]],
      );
      return runId;
    };

    it("holds its items until it is resumed", async () => {
      const runId = await pauseInItem({ steps: forEach(held) });
      await bench.operations.runResume(runId);
      assert.equal((await bench.over(runId)).output, '["after"]');
    });

    it("lets the items of its finally go on when it is cancelled", async () => {
      const runId = await pauseInItem({ steps: { a: { pass: 1 } }, finally: forEach(held) });
      await bench.operations.runCancel(runId, undefined);
      assert.deepEqual([(await bench.over(runId)).state, bench.ran], ["cancelled", ["after"]]);
    });
  });

  it("gives an item only the values that it names", async () => {
    const steps = {
      all: { each: "${input.ids}", steps: { a: job(["${input.shop.id}", "${input.ids[0]}"]) } },
    };
    const input = { ids: [5], shop: { id: 7, html: "x".repeat(10_000) } };
    const runId = await bench.start({ steps }, input);
    assert.equal((await bench.over(runId)).output, "[[7,5]]");
    const [item] = await bench.children(runId);
    assert.equal(item?.input, '{"input":{"shop":{"id":7},"ids":{"0":5}}}');
  });

  it("starts no step below it once it is cancelled, though the cancel is still on its way", async () => {
    const leaf = {
      name: "leaf",
      steps: { go: { wait: { signal: "go" } }, after: job("after", { needs: "go" }) },
    };
    const middle = { name: "middle", steps: { call: { workflow: "leaf", definition: leaf } } };
    const runId = await bench.start({
      steps: { call: { workflow: "middle", definition: middle } },
    });
    await untilStates(runId, "call", "running");
    const [{ id: middleId } = assert.fail()] = await bench.children(runId);
    await untilStates(middleId, "go", "running");
    const [{ id: leafId } = assert.fail()] = await bench.children(middleId);
    await bench.database.transaction(async (tx) => {
      await tx.query(sql`select from baton.run where id = ${middleId} for no key update`);
      await bench.operations.runCancel(runId, undefined);
      await bench.operations.runSignal(leafId, { name: "go", payload: "1" });
    });
    assert.deepEqual([(await bench.over(runId)).state, bench.ran], ["cancelled", []]);
  });

  it("fails the step that would exceed its budget of descendants", async () => {
    const three = { name: "three", steps: { all: { each: [1, 2, 3], steps: { a: { pass: 1 } } } } };
    const steps = {
      go: { wait: { signal: "go" } },
      call: { needs: "go", workflow: "three", definition: three },
    };
    const runId = await bench.start({ steps });
    await bench.database.query(
      sql`insert into baton.run_tree values (${runId}, ${RUN_DESCENDANTS_MAX - 3})`,
    );
    await bench.operations.runSignal(runId, { name: "go", payload: "1" });
    assert.match(
      (await bench.over(runId)).error?.message ?? "",
      /1 of 3 branches .* at most 200000 runs/,
    );
  });
});

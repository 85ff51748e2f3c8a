/** Repairs of graphs whose task is not idempotent. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { before, beforeEach, describe, it } from "node:test";

import { Fatal, task, type WorkflowDefinition } from "@baton/sdk";

import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";

const REFUSAL = /may have had its effect.*rerun.*skip/;
const QUESTION = /\ba\S*: The step has ended without a result/;
const pay = (input: string) => ({ task: "pay", input });

describe("a step that runs at most once", () => {
  const baton = new TestedBaton();
  let calls: string[] = [];
  const jobIds = new Map<string, string>();
  /** Its input says how the first call ends. */
  const bank = task({
    name: "pay",
    idempotent: false,
    async run(input: string, ctx) {
      const isRepeat = calls.includes(input);
      calls.push(input);
      jobIds.set(input, ctx.job.id);
      if (isRepeat || input.startsWith("paid")) return;
      if (input === "hangs") await once(ctx.signal, "abort");
      throw input === "declined" ? new Fatal(input) : new Error(input);
    },
  });
  before(() => baton.worker({ tasks: [bank] }));
  beforeEach(() => void (calls = []));

  const stateOf = async (id: string) => (await baton.client.runs.wait(id)).state;
  async function start(definition: Omit<WorkflowDefinition, "name">): Promise<string> {
    return (await baton.client.runs.start({ definition: { name: randomUUID(), ...definition } }))
      .id;
  }
  async function aFailedRun(definition: Omit<WorkflowDefinition, "name">): Promise<string> {
    const id = await start(definition);
    assert.equal(await stateOf(id), "failed");
    return id;
  }

  for (const [command, answer] of [
    ["retry", "never_happened"],
    ["rerun", "again"],
    ["skip", "happened"],
  ] as const)
    it(`is not redriven or undone in doubt, and takes a ${command} only with an answer`, async () => {
      const { client } = baton;
      const id = await aFailedRun({ steps: { a: { ...pay("lost"), compensate: pay("paid") } } });
      const repair = (options: Parameters<typeof client.runs.retry>[1]) => {
        if (command === "retry") return client.runs.retry(id, options);
        return command === "skip"
          ? client.runs.skip(id, "a", options)
          : client.runs.rerun(id, "a", undefined, options);
      };

      await assert.rejects(client.redrive(jobIds.get("lost") ?? ""), QUESTION);
      await assert.rejects(client.runs.undo(id, "a"), { code: "change_refused" });
      await assert.rejects(repair({}), QUESTION);
      await repair({ decisions: [{ step: "a", answer }] });

      assert.equal(await stateOf(id), "succeeded");
      assert.deepEqual(calls, command === "skip" ? ["lost"] : ["lost", "lost"]);
    });

  it("is retried without a question after a refusal or a compensation", async () => {
    const a = { ...pay("paid"), compensate: pay("paid back") };
    const id = await aFailedRun({ steps: { a, b: { ...pay("declined"), needs: ["a"] } } });

    await baton.client.runs.retry(id);

    assert.equal(await stateOf(id), "succeeded");
    assert.deepEqual(calls, ["paid", "declined", "paid back", "paid", "declined"]);
  });

  it("refuses a retry after a cancel has interrupted it", async () => {
    const id = await start({ steps: { a: pay("hangs") } });
    await until(() => calls.length > 0);
    await baton.client.runs.cancel(id);
    await stateOf(id);

    await assert.rejects(baton.client.runs.retry(id), QUESTION);
  });

  it("is asked about when a retry resets it in passing", async () => {
    const id = await aFailedRun({ steps: { a: pay("declined") }, finally: { fee: pay("paid") } });

    await assert.rejects(baton.client.runs.retry(id), /fee: The step began after the failure/);
    await baton.client.runs.retry(id, { decisions: [{ step: "fee", answer: "keep" }] });

    assert.equal(await stateOf(id), "succeeded");
    assert.deepEqual(calls, ["declined", "paid", "declined"]);
  });

  it("is not repeated by a retry of its parent", async () => {
    await baton.client.workflows.put({ name: "child", steps: { a: pay("lost") } });
    const id = await aFailedRun({ steps: { child: { workflow: "child" } } });

    await assert.rejects(baton.client.runs.retry(id), QUESTION);

    assert.equal(await stateOf(id), "failed");
    assert.deepEqual(calls, ["lost"]);
  });

  it("lets the other items go on, and repeats only the item that has never happened", async () => {
    const each = ["paid 1", "lost 2", "lost 3", "paid 4"];
    const id = await aFailedRun({ steps: { a: { each, parallelMax: 1, ...pay("${item}") } } });
    const { runs } = baton.client;

    await assert.rejects(runs.retry(id), QUESTION);
    await runs.retry(id, { decisions: [{ step: "a[1]", answer: "happened" }] });
    assert.deepEqual([await stateOf(id), calls], ["failed", each.slice(0, 3)]);
    await runs.retry(id, { decisions: [{ step: "a[2]", answer: "never_happened" }] });

    assert.deepEqual([await stateOf(id), calls.slice(3)], ["succeeded", ["lost 3", "paid 4"]]);
  });

  it("is not repeated as a compensation until it is named", async () => {
    const a = { ...pay("paid"), compensate: pay("lost") };
    const id = await aFailedRun({ steps: { a, b: { ...pay("declined"), needs: ["a"] } } });

    await assert.rejects(baton.client.runs.retry(id), REFUSAL);
    await baton.client.redrive(jobIds.get("lost") ?? "");

    await stateOf(id);
    assert.deepEqual(calls, ["paid", "declined", "lost", "lost"]);
  });
});

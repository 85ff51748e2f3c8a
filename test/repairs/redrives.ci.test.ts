/** The dry run of a redrive, which repairs the run of its job and takes no decisions. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { durable, Fatal, task, type BatonError } from "@baton/sdk";

import { runCli } from "../../packages/server/test/cli.ts";
import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { testCleanup } from "../../packages/server/test/suite.ts";

describe("the redrive of a job", () => {
  const baton = new TestedBaton();
  const cli = (t: TestContext, ...words: string[]) =>
    runCli(testCleanup(t), [...words, "--address", baton.server.address]);
  let count = 0;

  /** An order that has charged and has failed to ship. Shipping works from then on. */
  async function aFailedOrder(form: "graph" | "function", { hasRefund = true } = {}) {
    let isDown = true;
    const name = `order-${(count += 1)}`;
    const effects = new Array<string>();
    const act = task({
      name: `act-${count}`,
      run: (what: string) => {
        if (what === "ship" && isDown) throw new Fatal("No carrier.");
        effects.push(what);
      },
    });
    const order = durable({
      name,
      run: async (_: null, ctx) => {
        await ctx.call("charge", act, "charge");
        await ctx.call("ship", act, "ship").catch(async (error: unknown) => {
          await ctx.call("refund", act, "refund");
          throw error;
        });
      },
    });
    await baton.worker({ tasks: [act], workflows: form === "function" ? [order] : [] });
    const step = (input: string) => ({ task: act.name, input });
    const refund = { ...step("refund"), needs: "ship", when: "failed" } as const;
    if (form === "graph")
      await baton.client.workflows.put({
        name,
        steps: {
          charge: step("charge"),
          ship: { ...step("ship"), needs: ["charge"] },
          ...(hasRefund && { refund }),
        },
      });
    const { id: runId } = await baton.client.runs.start(name, null);
    await baton.client.runs.wait(runId);
    isDown = false;
    const [dead] = await Array.fromAsync(baton.client.jobs({ task: act.name, states: ["dead"] }));
    return { runId, jobId: dead?.id ?? "", task: act.name, effects };
  }

  it("has a dry run that changes nothing, and lists the steps of the redrive", async (t) => {
    const { client } = baton;
    const { runId, jobId, effects } = await aFailedOrder("graph", { hasRefund: false });
    const before = await client.runs.get(runId);

    const plan = await client.planRedrive(jobId);
    const printed = await cli(t, "dlq", "redrive", jobId, "--dry-run");

    assert.deepEqual(await client.runs.get(runId), before);
    assert.deepEqual(effects, ["charge"]);
    assert.ok(plan.steps.some(({ step, action }) => step === "ship" && action === "run"));
    assert.match(printed.stdout, /ship +run/);
    await client.redrive(jobId);
    const { state, warnings } = await client.runs.wait(runId);
    assert.deepEqual([state, warnings, effects], ["succeeded", plan.warnings, ["charge", "ship"]]);
  });

  for (const form of ["graph", "function"] as const)
    it(`is refused like its dry run after a refund in a ${form}, with a command that leads to the decisions`, async (t) => {
      const { client } = baton;
      const { runId, jobId, effects } = await aFailedOrder(form);
      const refusalOf = (call: Promise<unknown>) =>
        call.then(
          () => assert.fail("It was not refused."),
          ({ code, message }: BatonError) => `${code}: ${message}`,
        );

      const refusal = await refusalOf(client.redrive(jobId));

      const command = `runs retry ${runId} --repair-count 0`;
      assert.ok(refusal.endsWith(`: baton ${command} --dry-run`), refusal);
      assert.equal(await refusalOf(client.planRedrive(jobId)), refusal);
      const words = command.split(" ");
      assert.match(
        (await cli(t, ...words, "--dry-run")).stdout,
        /charge +decide[^]*refund +decide/,
      );
      await cli(t, ...words, "--not-happened", "charge", "--again", "refund");
      assert.equal((await client.runs.wait(runId)).state, "succeeded");
      assert.deepEqual(effects, ["charge", "refund", "charge", "ship"]);
    });

  it("leaves out the jobs of runs in bulk, and names the dry run for those", async (t) => {
    const { task: name } = await aFailedOrder("graph");

    const { exitCode, stderr } = await cli(t, "dlq", "redrive", "--task", name, "--dry-run");

    assert.notEqual(exitCode, 0);
    assert.match(stderr, /baton runs change retry/);
    assert.equal((await baton.client.redriveMany({ task: name })).redrivenCount, 0);
  });

  it("has a dry run for a job without a run, which is refused like the redrive", async () => {
    const { client } = baton;
    const failing = task({
      name: "failing",
      run: (text: string) => Promise.reject(new Fatal(text)),
    });
    await baton.worker({ tasks: [failing] });
    const dead = await client.enqueue(failing, "No.", { uniqueKey: "one" });
    await assert.rejects(dead.result());

    const plan = await client.planRedrive(dead.id);

    assert.deepEqual(plan, {
      steps: [],
      stepCount: 0,
      isKnown: true,
      warnings: [],
      repairCount: 0,
      questions: [],
      questionCount: 0,
      questionsId: "",
      summary: "The job runs again.",
    });
    const holder = await client.enqueue(failing, "No.", { uniqueKey: "one", delayMs: 3_600_000 });
    await assert.rejects(client.planRedrive(dead.id), { code: "unique_conflict" });
    await assert.rejects(client.planRedrive(holder.id), { code: "job_not_dead" });
  });
});

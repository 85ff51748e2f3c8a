/** What operators see of unresolved steps and of a retry, and what their commands do. */
import assert from "node:assert/strict";
import { before, beforeEach, describe, it } from "node:test";

import { durable, task } from "@baton/sdk";

import { openDatabase } from "../../src/db/db.ts";
import { runApart } from "../../src/engine/background/dispatch/run-apart.ts";
import { expireWork } from "../../src/engine/retention/dispatch/expire-work.ts";
import { unresolvedStepCount } from "../../src/workflows/runs/store/run-unresolved.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { aReceiver } from "../notifications/a-receiver.ts";
import { until } from "../until.ts";

const books: string[] = [];
const charge = task({ name: "charge", run: () => books.push("charge") });
const refund = task({ name: "refund", run: () => books.push("refund") });
const WORKFLOWS = {
  graph: {
    definition: {
      name: "pay",
      steps: {
        charge: { task: "charge", compensate: { task: "refund" } },
        go: { needs: "charge", wait: { signal: "go" } },
      },
    },
  },
  function: "pay",
};
const pay = durable({
  name: "pay",
  async run(_input, ctx) {
    await ctx.step("charge", () => books.push("charge"), {
      compensate: () => books.push("refund"),
    });
    await ctx.waitFor("go");
  },
});

for (const [kind, target] of Object.entries(WORKFLOWS)) {
  describe(`the unresolved steps of a ${kind}`, () => {
    const baton = new TestedBaton();
    before(() => baton.worker({ tasks: [charge, refund], workflows: [pay] }));
    beforeEach(() => void books.splice(0));

    const charged = async (options = {}): Promise<string> => {
      const { id } = await baton.client.runs.start(target, null, options);
      await until(async () => (await baton.steps(id)).some((step) => step.endsWith("go running")));
      return id;
    };
    const unresolved = async (options = {}): Promise<string> => {
      const id = await charged(options);
      await baton.client.runs.cancel(id, { force: true, reason: "now" });
      await baton.client.runs.wait(id);
      return id;
    };
    const listed = async (hasUnresolved: boolean): Promise<readonly string[]> =>
      (await Array.fromAsync(baton.client.runs.list({ hasUnresolved }))).map(({ id }) => id);
    const http = (path: string, method = "GET") =>
      fetch(`http://127.0.0.1:${baton.server.httpPort}/api/${path}`, { method });

    it("are listed after a forced cancel, and undone although the run's limit is full", async () => {
      const { runs } = baton.client;
      const limit = { key: "one", count: 1 };
      const id = await unresolved({ limit });
      const other = await charged({ limit });
      const [step] = (await runs.get(id)).unresolved;
      assert.deepEqual([step?.step, step?.reason], ["charge", "not_compensated"]);
      assert.deepEqual([await listed(true), await listed(false)], [[id], [other]]);

      await runs.undo(id, "charge");

      const { state, unresolvedCount } = await runs.wait(id);
      assert.deepEqual([state, unresolvedCount, await listed(true)], ["cancelled", 0, []]);
      assert.deepEqual(books, ["charge", "charge", "refund"]);
      const commands = (await runs.history(id)).items.filter(({ by }) => by !== undefined);
      assert.deepEqual(
        commands.map((one) => `${one.kind} ${one.step ?? one.reason}`),
        ["force_cancelled now", "undone charge"],
      );
    });

    it("keep their run from being removed until they are dismissed", async () => {
      const { runs } = baton.client;
      const id = await unresolved();
      assert.match(
        await (await http(`workflow/${id}/remove`, "DELETE")).text(),
        /Unresolved steps: charge/,
      );
      await assert.rejects(runs.undo(id, "other"), { code: "step_not_found" });

      await runs.dismiss(id, "charge");

      assert.deepEqual([(await runs.get(id)).state, books], ["cancelled", ["charge"]]);
      await assert.rejects(runs.undo(id, "charge"), { code: "step_not_found" });
      assert.ok((await http(`workflow/${id}/remove`, "DELETE")).ok);
    });

    it("do not follow from a repeated cancel, and the dry run of its retry changes nothing", async () => {
      const { runs } = baton.client;
      const limit = { key: "plan", count: 1 };
      const id = await charged({ limit });
      await Promise.allSettled([runs.cancel(id), runs.cancel(id, "again")]);
      const ended = [await runs.wait(id), await runs.history(id)];

      const { steps } = await runs.planRetry(id);

      assert.deepEqual(
        [steps[0]?.step, steps[0]?.action, steps[0]?.isNewKey],
        ["charge", "run", true],
      );
      assert.deepEqual([await runs.get(id), await runs.history(id)], ended);
      assert.deepEqual(books, ["charge", "refund"]);
      await charged({ limit });
      await assert.rejects(runs.planRetry(id), { code: "run_limit_reached" });
    });

    it("cause one notification, and their dismissal does not tell of the end again", async (t) => {
      const receiver = await aReceiver(t);
      await baton.client.channels.apply({
        channels: [
          { name: "ops", kind: "webhook", url: receiver.url, secret: `whsec_${"a".repeat(32)}` },
        ],
        rules: [
          {
            name: "all",
            events: ["run_unresolved", "run_cancelled"],
            channels: ["ops"],
            groupMs: 0,
            repeatMs: 0,
          },
        ],
      });
      const bodies: string[] = [];
      receiver.answer(({ body }, response) => {
        bodies.push(body);
        response.end();
      });
      const about = (id: string) => bodies.filter((body) => body.includes(id));
      const id = await unresolved();

      await baton.client.runs.dismiss(id, "charge");

      const later = await unresolved();
      await until(async () => {
        await baton.server.skipTime(0);
        return about(later).length === 2 && about(id).length >= 2;
      });
      assert.equal(about(id).length, 2);
      assert.ok(about(id).some((body) => body.includes("A run of pay has unresolved steps")));
      await baton.client.runs.dismiss(later, "charge");
    });

    it("are dismissed in bulk, but only as they were listed", async () => {
      const { runs } = baton.client;
      const tagged = { tags: ["bulk"] };
      const [id, changed] = [await unresolved(tagged), await unresolved(tagged)];
      const steps = await Array.fromAsync(runs.unresolved({ tag: "bulk", step: "charge" }));
      assert.deepEqual(
        await Array.fromAsync(runs.unresolved({ tag: "bulk", reason: "in_doubt" })),
        [],
      );
      const later = await unresolved(tagged);
      await runs.undo(changed, "charge");
      await runs.wait(changed);
      await runs.retry(changed);
      await until(
        async () => books.at(-1) === "charge" && (await runs.get(changed)).activity === "waiting",
      );
      await runs.cancel(changed, { force: true });
      await runs.wait(changed);

      const dismissals = await runs.dismissMany(steps);

      assert.deepEqual(
        dismissals.map(({ runId, refusal }) => [runId, refusal]),
        [
          [changed, "Step charge has changed since it was listed."],
          [id, undefined],
        ],
      );
      const { items }: { items: { runId: string }[] } = Object(
        await (await http("v1/runs/unresolved?tag=bulk")).json(),
      );
      assert.deepEqual(
        items.map(({ runId }) => runId),
        [later, changed],
      );
      await fetch(`http://127.0.0.1:${baton.server.httpPort}/api/v1/runs/dismissals`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ steps: items }),
      });
      assert.deepEqual(await Array.fromAsync(runs.unresolved({ tag: "bulk" })), []);
    });

    it("outlast the retention, and can still be undone", async (t) => {
      const { runs } = baton.client;
      const [id, dismissed] = [await unresolved(), await unresolved()];
      await runs.dismiss(dismissed, "charge");
      const db = openDatabase({
        connection: { connectionString: baton.server.databaseUrl },
        connectionsMax: 1,
        applicationName: "test",
        onError: assert.ifError,
      });
      t.after(() => db.close());
      await baton.server.skipTime(33 * 86_400_000);

      await runApart(
        db,
        "prune",
        expireWork(db, { finishedDays: 7, deadDays: 30, isDeadDaysSet: true }, () =>
          Promise.resolve(),
        ),
      );

      await assert.rejects(runs.get(dismissed), { code: "run_not_found" });
      assert.equal(await unresolvedStepCount(db, 10), 1);
      await runs.undo(id, "charge");
      await runs.wait(id);
      assert.deepEqual(books, ["charge", "charge", "refund"]);
    });
  });
}

describe("the retry of a Conductor execution", () => {
  const baton = new TestedBaton();

  it("has no plan, and works after its dry run", async () => {
    const { runs } = baton.client;
    const workflowDef = {
      name: "one",
      tasks: [{ name: "a", taskReferenceName: "a", type: "WAIT" }],
    };
    const response = await fetch(`http://127.0.0.1:${baton.server.httpPort}/api/workflow`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ name: "one", workflowDef }),
    });
    const id = await response.text();
    await runs.cancel(id, { force: true });

    const { steps, questions, isKnown } = await runs.planRetry(id);

    assert.deepEqual([steps, questions, isKnown], [[], [], false]);
    assert.equal((await runs.get(id)).state, "cancelled");
    await runs.retry(id);
    assert.equal((await runs.get(id)).state, "running");
  });
});

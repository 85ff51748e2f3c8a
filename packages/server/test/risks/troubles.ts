/** How to cause each kind of risk, and what ends it. */
import { once } from "node:events";

import { durable, task } from "@baton/sdk";

import type { RiskKind } from "../../src/engine/risks/domain/risks.ts";
import { aReceiver } from "../notifications/a-receiver.ts";
import { until } from "../until.ts";
import type { Place } from "./a-place.ts";
import { anEntry, aTask, ODD, ODD_NAME, trouble, type Trouble } from "./trouble.ts";
import { DEPLOYMENT_TROUBLES } from "./deployment-troubles.ts";
import { PROGRESS_TROUBLES } from "./progress-troubles.ts";
import { INSTALLATION_TROUBLES } from "./installation-troubles.ts";

const ORDERED = { limits: [{ name: "order", key: "${input}", ordered: true }] };

async function aBrokenTask({ deploy }: Place, options: object = {}) {
  let isBroken = true;
  const run = (_input: unknown) => (isBroken ? Promise.reject(new Error("declined")) : null);
  await deploy({ tasks: [task({ name: "pay", maxAttempts: 1, ...options, run })] });
  return () => (isBroken = false);
}

const deadJobs = (count: number) =>
  trouble(["dlq redrive"], async (place) => {
    const fix = await aBrokenTask(place);
    for (let n = 0; n < count; n += 1) await place.client.enqueue("pay", n);
    return { task: "pay", count, fix };
  });

export const BLOCKED_KEY = trouble(["dlq redrive", "dlq skip"], async (place) => {
  const fix = await aBrokenTask(place, ORDERED);
  const { id: jobId } = await place.client.enqueue("pay", ODD);
  await place.client.enqueue("pay", ODD);
  return { jobId, limit: "pay/order", key: ODD, blockedCount: 1, fix };
});

export const UNRESOLVED_STEP = trouble(["runs dismiss"], async ({ client, deploy }) => {
  const charge = () => Promise.reject(new Error("connection reset"));
  const pay = durable({
    name: "pay",
    run: (_input: null, ctx) =>
      ctx.step("charge", charge, { compensate: () => undefined }).catch(() => "invoice"),
  });
  await deploy({ workflows: [pay] });
  const { id: runId } = await client.runs.start(pay, null);
  await client.runs.wait(runId);
  return { runId, step: "charge", workflow: "pay" };
});

const suspended = ({ client }: Place, id: string) =>
  until(async () => {
    const { steps } = await client.runs.get(id);
    return steps.length > 1 && steps[0]?.state === "pending";
  });

export const MISSING_VERSION = trouble(["runs move"], async (place) => {
  const ship = durable({ name: "ship", pin: true, run: (_input: null, ctx) => ctx.waitFor("go") });
  const first = await place.deploy({ workflows: [ship], codeVersion: ODD });
  await suspended(place, (await place.client.runs.start(ship, null)).id);
  await first.drain();
  await place.deploy({ workflows: [ship], codeVersion: "v 2" });
  return { workflow: "ship", codeVersion: ODD };
});

export const TROUBLES: Readonly<Record<RiskKind, readonly Trouble[]>> = {
  step_unresolved: [
    UNRESOLVED_STEP,
    trouble(["runs undo", "runs dismiss"], async (place) => {
      const pay = durable({
        name: "pay",
        run: async (_input: null, ctx) => {
          await ctx.step(ODD_NAME, () => 1, { compensate: () => undefined });
          await ctx.waitFor("go");
        },
      });
      await place.deploy({ workflows: [pay] });
      const { id: runId } = await place.client.runs.start(pay, null);
      await suspended(place, runId);
      await place.client.runs.cancel(runId, { force: true });
      return { runId, step: ODD_NAME };
    }),
  ],
  ...PROGRESS_TROUBLES,
  code_version_missing: [MISSING_VERSION],
  jobs_dead: [deadJobs(1), deadJobs(3)],
  jobs_in_doubt: [
    trouble([], async (place) => {
      const repair = await aBrokenTask(place, { idempotent: false });
      const { id: jobId } = await place.client.enqueue("pay", 1);
      await until(async () => (await place.client.getJob(jobId)).state === "dead");
      await place.query(
        "update baton.job_dead set finished_at = now() - interval '3 days' where id = $1",
        jobId,
      );
      repair();
      return { jobId, fix: () => place.client.redrive(jobId) };
    }),
  ],
  cancelled_in_doubt: [
    trouble([], async ({ client, deploy }) => {
      const begun = Promise.withResolvers<void>();
      const pay = task({
        name: "pay",
        idempotent: false,
        run: async (_input: unknown, { signal }) => {
          begun.resolve();
          await once(signal, "abort");
          signal.throwIfAborted();
        },
      });
      await deploy({ tasks: [pay] });
      const job = await client.enqueue("pay", 1);
      await begun.promise;
      await job.cancel();
      return {
        jobId: job.id,
        fix: () => client.dismissRisk("cancelled_in_doubt", { name: job.id }),
      };
    }),
  ],
  runs_failed: [
    trouble([], async ({ client, deploy }) => {
      await client.workflows.put({ name: "w", timeoutMs: 2_000, steps: { a: { task: "idle" } } });
      const { id: runId } = await client.runs.start("w", null);
      const fix = () => deploy({ tasks: [aTask("idle")] }).then(() => client.runs.retry(runId));
      return { runId, workflow: "w", fix };
    }),
  ],
  failures_piling_up: [
    trouble([], async ({ client, query }) => {
      await query(`
        insert into baton.incident (kind, namespace_id, subject, at)
        select 'runs_failed', OWN, gen_random_uuid(), now() - interval '31 days' from generate_series(1, 1000)`);
      return { fix: () => client.dismissRisk("runs_failed") };
    }),
  ],
  key_blocked: [
    BLOCKED_KEY,
    trouble(["runs retry", "dlq skip"], async (place) => {
      const fix = await aBrokenTask(place, ORDERED);
      await place.client.workflows.put({
        name: "order",
        steps: { pay: { task: "pay", input: "a" } },
      });
      const { id: runId } = await place.client.runs.start("order", null);
      await place.client.runs.wait(runId);
      return { runId, fix };
    }),
  ],
  breaker_tripped: [
    trouble(["limits reset"], async (place) => {
      const limits = [{ key: "${input}", breaker: { failures: 1, probe: "1h" } }];
      const fix = await aBrokenTask(place, { limits, maxAttempts: 2 });
      const { id: jobId } = await place.client.enqueue("pay", ODD);
      return { jobId, limit: "pay/limit", key: ODD, fix };
    }),
  ],
  worker_missing: [false, true].map((hasOther) =>
    trouble([], async ({ client, deploy }) => {
      const [tasks, labels] = [[aTask("idle")], { gpu: "yes" }];
      if (hasOther) await deploy({ tasks });
      await client.enqueue("idle", 1, { requires: labels });
      return {
        task: "idle",
        queue: "default",
        blockedCount: 1,
        fix: () => deploy({ tasks, labels }),
      };
    }),
  ),
  queue_behind: [[], [{ count: 9 }]].map((limits) =>
    trouble([], async ({ client, deploy, query }) => {
      await deploy({ tasks: [aTask("idle", { limits })], name: "w" });
      await client.holds.pause("worker", "w");
      const { id } = await client.enqueue("idle", 1);
      await query(
        "update baton.job set created_at = now() - interval '6 minutes' where id = $1",
        id,
      );
      return { task: "idle", fix: () => client.holds.resume("worker", "w") };
    }),
  ),
  app_event_quarantined: [1, 2].map((count) =>
    trouble(
      count === 1 ? ["app-events retry", "app-events dismiss"] : ["app-events retry"],
      async ({ client }) => {
        await client.appEvents.subscribe({ event: "placed", workflow: "late" });
        for (const id of [ODD, "2"].slice(0, count)) await client.emit("placed", 1, { id });
        return {
          event: "placed",
          eventId: ODD,
          fix: () => client.workflows.put({ name: "late", steps: { one: { pass: 1 } } }),
        };
      },
    ),
  ),
  outbox_waiting: [
    trouble([], async (place) => {
      const id = await anEntry(place, false);
      await place.query("update baton_outbox.entry set created_at = now() - interval '6 minutes'");
      return { id, fix: () => place.query("update baton.outbox_setting set is_on = true") };
    }),
  ],
  outbox_set_aside: [
    trouble(["outbox retry", "outbox discard"], async (place) => {
      const { tasks } = place.client;
      await tasks.put({ name: "idle", inputSchema: { type: "object" } });
      return {
        id: await anEntry(place, true),
        fix: () => tasks.put({ name: "idle", inputSchema: {} }),
      };
    }),
  ],
  undelivered: [["a"], ["a", "b"]].map((channels) =>
    trouble(["undelivered resend"], async ({ client, t }) => {
      const receiver = await aReceiver(t);
      receiver.answer(410);
      await client.channels.apply({
        channels: channels.map((name) => ({ name, kind: "slack", url: receiver.url })),
        rules: [{ name: "r", events: ["job_cancelled"], channels, groupMs: 0 }],
      });
      await (await client.enqueue("idle", 1)).cancel();
      await until(
        async () => (await Array.fromAsync(client.undelivered.list())).length === channels.length,
      );
      return { loop: "notifications", fix: () => receiver.answer(200) };
    }),
  ),
  order_undeclared: [
    trouble(["limits delete"], async ({ client }) => {
      await client.tasks.put({ name: "a", ...ORDERED });
      await client.tasks.put({ name: "a", limits: [] });
      return { limit: "a/order" };
    }),
  ],
  order_split: [
    trouble([], async ({ client }) => {
      const put = async (sharedAs?: string) => {
        const limits = ORDERED.limits.map((one) => ({ ...one, sharedAs }));
        for (const name of ["a", "b"]) await client.tasks.put({ name, limits });
      };
      await put();
      return { limit: "a/order", fix: () => put("accounts") };
    }),
  ],
  runs_deadlocked: [
    trouble(["runs cancel"], async ({ client: { runs }, deploy, query }) => {
      const joiner = durable({
        name: "joiner",
        run: async (_input: null, ctx) => ctx.join("other", await ctx.waitFor<string>("id")),
      });
      await deploy({ workflows: [joiner] });
      const [a, b] = [await runs.start(joiner, null), await runs.start(joiner, null)];
      await runs.signal(a.id, { name: "id", payload: b.id });
      await runs.signal(b.id, { name: "id", payload: a.id });
      const age =
        "update baton.run_outgoing set created_at = now() - interval '2 minutes' where target_id is not null";
      await until(async () => (await query(age)).rowCount === 2);
      return { runId: a.id };
    }),
  ],
  runs_paused: [
    trouble([], async (place) => {
      const code = (isNew: boolean) =>
        durable({
          name: "changed",
          async run(_input: null, ctx) {
            await (isNew ? ctx.sleep("first", 1) : ctx.step("first", () => 1));
            await ctx.waitFor("go");
          },
        });
      const first = await place.deploy({ workflows: [code(false)] });
      const { id: runId } = await place.client.runs.start("changed", null);
      await suspended(place, runId);
      await first.stop();
      const broken = await place.deploy({ workflows: [code(true)] });
      await place.client.runs.signal(runId, { name: "go" });
      return {
        runId,
        fix: () => broken.stop().then(() => place.deploy({ workflows: [code(false)] })),
      };
    }),
  ],
  runs_of_older_form: [
    trouble(["runs cancel"], async (place) => {
      const raced = durable({
        name: "raced",
        async run(_input: null, ctx) {
          await ctx.race("race", { soon: ctx.sleep("soon", 1), late: ctx.sleep("late", "1d") });
          await ctx.waitFor("go");
        },
      });
      const first = await place.deploy({ workflows: [raced] });
      const { id: runId } = await place.client.runs.start(raced, null);
      await until(async () => {
        const { steps } = await place.client.runs.get(runId);
        return steps[0]?.state === "pending" && steps.some(({ name }) => name === "signal:go");
      });
      await first.stop();
      // test/upgrade has real runs of the older form.
      await place.query(
        `update baton.function_record set head = replace(head, '"rules":"durable"', '"rules":"strict"') where run_id = $1`,
        runId,
      );
      await place.query(
        `update baton.run set revision = revision + 1, state = replace(state::text, '"isDurable":true', '"isDurable":false')::json where id = $1`,
        runId,
      );
      await place.deploy({ workflows: [raced] });
      await place.client.runs.signal(runId, { name: "go" });
      return { runId };
    }),
  ],
  run_unsubscribed: [
    trouble([], async ({ client }) => {
      const cancelOn = [{ event: "cancelled", key: "${payload.id}", runKey: "${input.id}" }];
      await client.workflows.put({ name: "w", cancelOn, steps: { one: { task: "idle" } } });
      const run = await client.runs.start("w", {});
      return { runId: run.id, fix: () => run.cancel() };
    }),
  ],
  schedule_failing: [false, true].map((isPaused) =>
    trouble([], async (place) => {
      const fix = await aBrokenTask(place);
      await place.client.schedules.put({ name: "s", task: "pay", every: "1s" });
      return {
        schedule: "s",
        fix: isPaused ? () => place.client.holds.pause("schedule", "s") : fix,
      };
    }),
  ),
  approval_awaited: [
    trouble([], async ({ client }) => {
      await client.workflows.put({ name: "w", steps: { ask: { approval: {} } } });
      const { id: runId } = await client.runs.start("w", null);
      return { runId, step: "ask", fix: () => client.runs.approve(runId, "ask") };
    }),
  ],
  paused: (["task", "namespace"] as const).map((pauseKind) =>
    trouble([`resume ${pauseKind}`], async ({ client }) => {
      await client.tasks.put({ name: ODD_NAME });
      await client.holds.pause(pauseKind, pauseKind === "task" ? ODD_NAME : "");
      return { pauseKind };
    }),
  ),
  ...DEPLOYMENT_TROUBLES,
  ...INSTALLATION_TROUBLES,
};

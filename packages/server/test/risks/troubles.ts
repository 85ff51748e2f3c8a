/** How to cause each kind of risk, and what ends it. */
import { randomUUID } from "node:crypto";
import { once } from "node:events";

import { durable, OUTBOX_SQL, task, workflow, type Risk } from "@baton/sdk";

import type { RiskKind } from "../../src/engine/domain/risks.ts";
import { aReceiver } from "../notifications/a-receiver.ts";
import { until } from "../until.ts";
import type { Place } from "./a-place.ts";

/** Fields of the subject, and what a person does before its command, or in place of one. */
type Caused = Partial<Risk["subjects"][number]> & { readonly fix?: () => unknown };

export interface Trouble {
  /** Of all repairs that Baton prints for it. */
  readonly commands: readonly string[];
  readonly cause: (place: Place) => Promise<Caused>;
}

/** Looks like a flag, and has what shells split or expand. */
export const ODD = `-it's "$HOME" {a,b}`;
/** The same within the rules for names. */
export const ODD_NAME = "Ada's $HOME task";
const RARELY = { cron: "0 4 29 2 *" };
const ORDERED = { limits: [{ name: "order", key: "${input}", ordered: true }] };

export const aTask = (name: string, options: object = {}) =>
  task({ name, ...options, run: (_input: unknown) => null });
const trouble = (commands: readonly string[], cause: Trouble["cause"]): Trouble => ({
  commands,
  cause,
});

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

const leftOver = (command: string, code: ReturnType<typeof aTask>) =>
  trouble([command], async ({ declare, deploy }) => {
    await declare({ tasks: [code], source: "shop" });
    await deploy({ tasks: [aTask("next")], source: "shop" });
    return { task: code.name };
  });

/** Something that has happened, and has no command. engine/risks.slow.test.ts and the tests of brokers cause these. */
const incident = (kind: RiskKind, subject: string, fields: Caused, namespaceId = "OWN") => [
  trouble([], async ({ query }) => {
    await query(
      `insert into baton.incident (kind, namespace_id, subject) values ($1, ${namespaceId}, $2)`,
      kind,
      subject,
    );
    return { ...fields, fix: () => query("update baton.incident set at = at - interval '1 day'") };
  }),
];

const setAside = (retryAt: string) =>
  trouble([], async ({ query }) => {
    await query(
      `insert into baton.set_aside (loop, item, namespace_id, reason, retry_at) values ('l', 'i', OWN, 'r', ${retryAt})`,
    );
    return { loop: "l", fix: () => query("delete from baton.set_aside") };
  });

const loop = (state: object) =>
  trouble([], async ({ query }) => {
    const loops = [{ name: "l", passCount: 1, failedCount: 0, seconds: 0, lagMs: 0, ...state }];
    await query(
      `with other as (
         insert into baton.server overriding user value
         select (json_populate_record(server, '{"name": "other", "lease_ms": 60000}')).* from baton.server where stopped_at is null
         returning id)
       insert into baton.loop_report (server_id, loops) select id, $1 from other`,
      JSON.stringify(loops),
    );
    return {
      loop: "l",
      server: "other",
      fix: () => query("update baton.server set stopped_at = now() where name = 'other'"),
    };
  });

async function anEntry({ query, namespace }: Place, isTaken: boolean): Promise<string> {
  await query("update baton.outbox_setting set is_on = $1", isTaken);
  await query(OUTBOX_SQL);
  const { rows } = await query(
    "select baton_outbox.enqueue('job', 'idle', '1'::text, '{}', $1) as id",
    namespace,
  );
  return String(rows[0].id);
}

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
    trouble([], async ({ client, deploy, query }) => {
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
        fix: () => query("update baton.incident set at = at - interval '1 day'"),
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
  app_events_missed: [
    trouble(["app-events replay", "app-events replay"], async ({ client, deploy }) => {
      const start = (on: string[]) => deploy({ tasks: [aTask("a", { on })] });
      for (const on of [["placed"], []]) await (await start(on)).drain();
      await client.emit("placed", null);
      await start(["placed"]);
      return { event: "placed" };
    }),
  ],
  declaration_inactive: [
    trouble([], async ({ deploy }) => {
      const old = await deploy({ tasks: [aTask("a", { on: "placed" })] });
      await deploy({ tasks: [aTask("a", { on: "paid" })] });
      return { task: "a", fix: () => old.drain() };
    }),
  ],
  task_undeclared: [leftOver("tasks delete", aTask(ODD_NAME))],
  schedule_undeclared: [leftOver("schedules delete", aTask("a").schedule(RARELY))],
  subscription_undeclared: [
    leftOver("app-events unsubscribe", aTask("a", { on: "placed" })),
    trouble(["app-events unsubscribe"], async ({ client, query }) => {
      await client.appEvents.subscribe({ event: "placed", task: "idle" });
      await query(
        "update baton.app_subscription set is_undeclared = true where namespace_id = OWN",
      );
      return { event: "placed" };
    }),
  ],
  declaration_refused: [
    trouble(["deployments reset"], async ({ client, deploy }) => {
      await client.schedules.put({ name: "taken", task: "idle", ...RARELY });
      await deploy({ tasks: [aTask("taken").schedule(RARELY)] });
      return { task: "taken" };
    }),
  ],
  applications_overlap: [
    trouble([], async ({ deploy }) => {
      await deploy({ tasks: [aTask("a")], source: "shop" });
      const other = await deploy({ tasks: [aTask("a")], source: "blog" });
      return { task: "a", fix: () => other.drain() };
    }),
  ],
  template_mismatch: [
    trouble(["cancel"], async ({ declare, deploy, start }) => {
      const code = (field: string) => ({
        tasks: [aTask("a", { on: { event: "placed", input: { n: `\${payload.${field}}` } } })],
      });
      await declare(code("cents"));
      const jobId = await start("placed", { cents: 1 });
      await deploy(code("euros"));
      return { jobId };
    }),
  ],
  order_undeclared: [
    trouble(["limits delete"], async ({ client }) => {
      await client.tasks.put({ name: "a", ...ORDERED });
      await client.tasks.put({ name: "a" });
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
      const joiner = workflow({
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
        workflow({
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
  schedule_ticks_missed: [
    trouble(["schedules backfill"], async ({ client, deploy, query }) => {
      const start = (one: ReturnType<typeof aTask>) =>
        deploy({ tasks: [one], source: "shop", prune: true });
      const scheduled = () => aTask("a").schedule({ every: "100d" });
      for (const one of [scheduled(), aTask("a")]) await (await start(one)).drain();
      await query(`update baton.schedule_due set handled_at = handled_at - interval '250 days'
                    where schedule_id in (select id from baton.schedule where namespace_id = OWN)`);
      await start(scheduled());
      return { schedule: (await client.schedules.get("a")).name };
    }),
  ],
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
  check_failed: [
    trouble([], async ({ query }) => {
      await query("alter table baton.run_unresolved rename since to broken");
      return {
        name: "step_unresolved",
        fix: () => query("alter table baton.run_unresolved rename broken to since"),
      };
    }),
  ],

  // The rest have no command. Their real causes need Python, S3, brokers or a crash, so SQL writes what those leave.
  task_name_shared: [
    trouble([], async ({ deploy, query }) => {
      const first = await deploy({ tasks: [aTask("a")] });
      await deploy({ tasks: [aTask("a")] });
      await query(
        "update baton.worker set sources = jsonb_build_object('a', id::text) where namespace_id = OWN",
      );
      return { task: "a", fix: () => first.drain() };
    }),
  ],
  polled_before_restore: [
    trouble([], async ({ client, deploy, query, t }) => {
      const end = Promise.withResolvers<null>();
      await deploy({ tasks: [task({ name: "a", run: (_input: null) => end.promise })] });
      const job = await client.enqueue("a", null);
      await until(async () => (await job.get()).state === "running");
      await query("update baton.worker set is_polling = true where namespace_id = OWN");
      await query("update baton.lineage set epoch = extract(epoch from now()) * 1000");
      t.after(() => query("update baton.lineage set epoch = 0"));
      return { jobId: job.id, fix: () => end.resolve(null) };
    }),
  ],
  value_lost: [
    trouble([], async ({ query }) => {
      const id = randomUUID();
      await query(
        "insert into baton.stored_value (id, namespace_id, object_count, is_lost) values ($1, OWN, 1, true)",
        id,
      );
      return { id, fix: () => query("delete from baton.stored_value where id = $1", id) };
    }),
  ],
  item_set_aside: [setAside("now()")],
  item_given_up: [setAside("null")],
  // A role without privileges is in test/embed/login.slow.test.ts.
  outbox_closed: [
    trouble([], async ({ query, run }) => {
      await query("update baton.outbox_setting set is_on = false");
      await query(
        `drop schema if exists baton_outbox cascade; ${OUTBOX_SQL} drop index baton_outbox.entry_request`,
      );
      return { fix: () => run("baton outbox install") };
    }),
  ],
  secrets_key_missing: [
    trouble([], async ({ query, run, namespace }) => {
      await query(
        "insert into baton.secret (namespace_id, name, key_id, sealed, updated_by) values (OWN, 'a', 'lost', '', '')",
      );
      return { fix: () => run(`baton secrets delete a --namespace ${namespace}`) };
    }),
  ],
  bucket_not_owned: [
    trouble([], async ({ query }) => {
      const name = "s3://production/baton";
      await query("update baton.bucket_ownership set refused_store = $1, refused_at = now()", name);
      return { name, fix: () => query("select baton.claim_bucket()") };
    }),
  ],
  retention_unknown: [
    trouble([], async ({ query }) => {
      const name = "BATON_AUDIT_DAYS";
      await query("insert into baton.setting (name, is_longer) values ($1, true)", name);
      return {
        name,
        fix: () => query("update baton.setting set value = '90' where name = $1", name),
      };
    }),
  ],
  loop_stalled: [loop({ lagMs: 600_000 })],
  loop_failing: [loop({ error: "no" })],
  attempt_lost: incident("attempt_lost", "a", { task: "a" }),
  handler_abandoned: incident("handler_abandoned", "a", { task: "a" }),
  order_list_key: incident("order_list_key", "a", { task: "a" }),
  worker_blocked: incident("worker_blocked", "a", { worker: "a" }),
  messages_unread: incident("messages_unread", "a", { runId: "a" }),
  undelivered_dropped: incident("undelivered_dropped", "a", { loop: "a" }),
  webhook_failed: incident("webhook_failed", "push d 1", { webhook: "push", id: "d 1" }),
  channel_deleted: incident("channel_deleted", "channel a", {}),
  server_lost: incident("server_lost", "a", { server: "a" }, "0"),
  database_restored: incident("database_restored", "noticed", {}, "0"),
  publish_unroutable: incident("publish_unroutable", "a", {}, "0"),
  subscription_gap: incident("subscription_gap", "a", {}, "0"),
};

/** How to cause the risks that deployments leave. */

import { durable } from "@baton/sdk";

import { aTask, ODD_NAME, RARELY, trouble } from "./trouble.ts";

const leftOver = (command: string, code: ReturnType<typeof aTask>) =>
  trouble([command], async ({ declare, deploy }) => {
    await declare({ tasks: [code], source: "shop" });
    await deploy({ tasks: [aTask("next")], source: "shop" });
    return { task: code.name };
  });

export const DEPLOYMENT_TROUBLES = {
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
    trouble(["runs cancel"], async ({ declare, deploy, start }) => {
      const code = (field: string) => {
        const on = { event: "placed", input: { n: `\${payload.${field}}` } };
        return {
          tasks: [],
          workflows: [durable({ name: "a", on, run: (_input: unknown) => Promise.resolve(null) })],
        };
      };
      await declare(code("cents"));
      const runId = await start("placed", { cents: 1 });
      await deploy(code("euros"));
      return { runId };
    }),
  ],
  schedule_ticks_missed: [
    trouble(["schedules replay"], async ({ client, deploy, query }) => {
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
};

import { setTimeout as sleep } from "node:timers/promises";

import { api, typed } from "../conductor.ts";
import { aborted, perform } from "../functions.ts";
import { endsOfTask, same, submitTable } from "../jobs.ts";
import { aBroker } from "../kafka.ts";
import type { HarmlessPrograms } from "../program.ts";

export const JOBS: HarmlessPrograms = {
  "a worker with one slot runs a function, its child and the task that it calls": {
    rows: ["A worker with `slots`"],
    outcome: "succeeded: pack",
    async run(site) {
      const child = site.sdk.workflow({
        name: "child",
        run: (_input: null, ctx) => perform(site, ctx, "pack"),
      });
      const parent = site.sdk.workflow({
        name: "parent",
        run: (_input: null, ctx) =>
          Promise.all([ctx.call("child", child, null), ctx.call("task", "same", 1)]),
      });
      await site.work({ slots: 1, tasks: [same(site)], workflows: [parent, child] });
      return site.endOfRun((await site.client.runs.start("parent", null)).id);
    },
  },
  "the first Kafka group of an installation takes the jobs that were sent before it existed": {
    rows: ["A new Kafka group"],
    needs: "Kafka",
    isUnmixed: true,
    outcome: ["early"],
    async run(shared) {
      const { settings, produce } = await aBroker(shared);
      const site = await shared.withOwnServer({});
      await site.work({ tasks: [same(site)] });
      await produce(site, [{ task: "same", input: "early" }]);
      await site.server.replace(site.server.tree, { ...settings, BATON_KAFKA_GROUP: "shop" });
      return endsOfTask(site, "same", 1);
    },
  },
  "a job that has started in time is retried after more than its queue timeout": {
    rows: ["A job can start after its deadline"],
    outcome: 2,
    async run(site) {
      const queueTimeoutMs = 10_000;
      const poll = site.sdk.task({
        name: "poll",
        run(_input: unknown, { job }) {
          if (job.attempt === 1) throw new site.sdk.RetryAfter(queueTimeoutMs + 1);
          return job.attempt;
        },
      });
      await site.work({ tasks: [poll] });
      return site.endOfJob(
        site.client.enqueue("poll", null, { queueTimeoutMs, deadlineMs: 3_600_000 }),
      );
    },
  },
  "a cancelled handler under a limit tidies up beyond its grace period, and the next job runs": {
    rows: ["A handler or step that outlives"],
    outcome: ["cancelled", "next"],
    async run(site) {
      const render = site.sdk.task({
        name: "render",
        cancelGraceMs: 1,
        limits: [{ count: 1 }],
        async run(name: string, { signal }) {
          site.effects.push(name);
          if (name === "slow") await aborted(signal).then(() => sleep(1_000));
          signal.throwIfAborted();
          return name;
        },
      });
      await site.work({ tasks: [render] });
      const slow = await site.client.enqueue("render", "slow");
      await site.until("the handler", () => site.effects[0]);
      await slow.cancel();
      return Promise.all([
        site.endOfJob(slow),
        site.endOfJob(site.client.enqueue("render", "next")),
      ]);
    },
  },
  "an env file has comments after a space and directly after a quoted value": {
    rows: ["`#` and"],
    isUnmixed: true,
    outcome: 0,
    async run(site) {
      const { namespace, apiKey } = site.connection;
      const file = site.file(
        "shop.env",
        `BATON_NAMESPACE=${namespace} # ours\nBATON_API_KEY="${apiKey}"#rotate\n`,
      );
      const unset = { BATON_NAMESPACE: undefined, BATON_API_KEY: undefined };
      return (await site.baton(["submit", "idle", "{}", "--env-file", file], unset)).exitCode;
    },
  },
  "a table of support tickets has the data columns Queue and Input": {
    rows: ["Columns such as `Queue`"],
    isUnmixed: true,
    outcome: [{ Ticket: 7, Queue: "billing", Input: "phone" }],
    run: (site) => submitTable(site, "Ticket,Queue,Input\n7,billing,phone\n"),
  },
  "Conductor's overwrite is false when it is False or 0": {
    rows: ["Conductor's `overwrite=True`"],
    isUnmixed: true,
    outcome: [409, 409, 200],
    async run(site) {
      const definition = { name: "main", version: 1, tasks: [typed("SIMPLE", "work")] };
      await api(site, "POST metadata/workflow", definition);
      const statuses: number[] = [];
      for (const overwrite of ["False", "0", "true"])
        statuses.push(
          (await site.http(`POST /api/metadata/workflow?overwrite=${overwrite}`, definition))
            .status,
        );
      return statuses;
    },
  },
};

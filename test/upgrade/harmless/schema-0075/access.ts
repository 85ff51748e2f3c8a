import { createHmac } from "node:crypto";

import type * as Sdk from "@baton/sdk";

import { decline } from "../functions.ts";
import { endsOfTask, same } from "../jobs.ts";
import type { HarmlessPrograms } from "../program.ts";
import { aToken } from "../token.ts";

const JWT_SECRET = "fedcba9876543210".repeat(4);
const HOUR_MS = 3_600_000;

function tokenWith(claims: object): string {
  return aToken({ alg: "HS256" }, claims, (text) =>
    createHmac("sha256", JWT_SECRET).update(text).digest(),
  );
}

export const ACCESS: HarmlessPrograms = {
  "tokens name their roles in texts, and a busy caller is still throttled": {
    rows: ["Roles and namespaces claims", "`BATON_CALLS_PER_SECOND`"],
    isUnmixed: true,
    outcome: { roles: ["submitter", "viewer", "worker"], statuses: new Set([200, 429]) },
    async run(shared) {
      const site = await shared.withOwnServer({
        BATON_JWT_SECRET: JWT_SECRET,
        BATON_JWT_ROLES_CLAIM: "roles,scope",
        BATON_CALLS_PER_SECOND: "1",
        BATON_CALLS_BURST: "10",
      });
      const token = tokenWith({
        roles: "viewer",
        scope: "worker submitter",
        namespaces: site.namespace,
      });
      const get = (route: string) =>
        site.http(`GET /api/v1/${route}`, undefined, { authorization: `Bearer ${token}` });
      const { body } = await get("whoami");
      const answers = await Promise.all(Array.from({ length: 60 }, () => get("tasks")));
      return { roles: body.roles.sort(), statuses: new Set(answers.map(({ status }) => status)) };
    },
  },
  "a planner without runs:start schedules a task, and pauses and resumes the schedule of a workflow":
    {
      rows: ["`schedules:change` is enough"],
      outcome: ["close", "sweep"],
      async run(site) {
        const cron = "0 0 1 1 *";
        await site.client.workflows.put({ name: "close", steps: { only: { pass: 1 } } });
        await site.client.schedules.put({ name: "close", task: "workflow:close", cron });
        const { schedules } = site.connect(
          await site.key(["schedules:read", "schedules:change", "payloads:read"]),
        );
        await schedules.put({ name: "sweep", task: "idle", cron });
        await schedules.pause("close");
        await schedules.resume("close");
        return (await Array.fromAsync(schedules.list())).map(({ name }) => name);
      },
    },
  "a worker with a narrow key serves the queue system, to which an administrator submits": {
    rows: ["A task's default queue"],
    outcome: 7,
    async run(site) {
      await site.work({
        tasks: [same(site)],
        queues: ["system"],
        apiKey: await site.key("worker"),
      });
      await site.client.tasks.put({ name: "same", queue: "system" });
      return site.endOfJob(site.client.enqueue("same", 7));
    },
  },
  "a key for one task finds its job by a unique key, and redrives it": {
    rows: ["A key that is restricted to tasks"],
    outcome: { isDuplicate: true, result: 7 },
    async run(site) {
      await site.client.tasks.put({ name: "same" });
      const client = site.connect(await site.key("operator", { tasks: ["same"] }));
      const job = await client.enqueue("same", 7, { uniqueKey: "order" });
      const { isDuplicate } = await client.enqueue("same", 7, { uniqueKey: "order" });
      await site.deploy({ tasks: [same(site, { run: decline(site) })] });
      await site.endOfJob(job);
      await site.deploy({ tasks: [same(site)] });
      await client.redrive(job.id);
      return { isDuplicate, result: await site.endOfJob(job) };
    },
  },
  "a key that expires creates a shorter one, with an undefined list of tasks": {
    rows: ["`keys.create` takes", "A key that expires"],
    outcome: "queued",
    async run(site) {
      const { keys } = site.connect(await site.key("admin", { expiresInMs: 2 * HOUR_MS }));
      const { key } = await keys.create({
        name: site.namespace,
        roles: ["submitter"],
        tasks: undefined,
        expiresInMs: HOUR_MS,
      });
      return (await site.connect(key).enqueue("idle")).state;
    },
  },
  "a handler passes its secret to another job, and returns it as a whole word": {
    rows: ["Results and `ctx.enqueue`", "A short secret"],
    outcome: { isShown: false, hasArrived: [true] },
    async run(site) {
      await site.client.secrets.set("pin", "4711");
      const forward = async (pin: string, ctx: Sdk.TaskContext) => {
        await ctx.enqueue("check", pin);
        return `pin=${pin};`;
      };
      const check = (pin: string) => pin === "4711";
      await site.work({
        tasks: [
          same(site, { name: "forward", run: forward }),
          same(site, { name: "check", run: check }),
        ],
      });
      const result = await site.endOfJob(site.client.enqueue("forward", "${secret.pin}"));
      return {
        isShown: String(result).includes("4711"),
        hasArrived: await endsOfTask(site, "check", 1),
      };
    },
  },
  "a step gets the link of an approval, and a signal with a comment approves": {
    rows: ["An approval link", "Any payload without"],
    outcome: "succeeded: page 200",
    async run(site) {
      const { runs } = site.client;
      const run = async (link: string) => {
        const { pathname, search } = new URL(link, site.server.origin);
        site.effects.push(`page ${(await site.http(`GET ${pathname}${search}`)).status}`);
      };
      await site.work({ tasks: [same(site, { run })] });
      const steps = { approve: { approval: {} }, ask: { task: "same", input: "${links.approve}" } };
      const { id } = await runs.start({ definition: { name: "refund", steps } }, null);
      await site.until("the message", () => site.effects[0]);
      await runs.signal(id, {
        name: "approval:approve",
        payload: { isApproved: true, comment: "fine", ticket: 7 },
      });
      return site.endOfRun(id);
    },
  },
};

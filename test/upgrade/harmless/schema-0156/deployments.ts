import { reach, start } from "../functions.ts";
import { endsOfTask, same } from "../jobs.ts";
import type { HarmlessPrograms } from "../program.ts";
import type { Site } from "../site.ts";

/** Queues the job of an event, and deploys code whose handler takes that job's input as it is. */
async function drainBacklog(site: Site, newOptions: object): Promise<unknown> {
  const mail = (options: object) =>
    site.sdk.task({ name: "mail", run: ({ to }: { to: string }) => to, ...options });
  await site.client.queues.pause("default");
  await site.deploy({
    tasks: [mail({ on: { event: "signup", input: { to: "${payload.email}" } } })],
  });
  await site.client.emit("signup", { email: "ada" });
  await site.deploy({ tasks: [mail(newOptions)] });
  await site.client.queues.resume("default");
  const [queued] = await Array.fromAsync(site.client.jobs({ task: "mail" }));
  return site.until("the job's result or error", async () => {
    const { result, error } = await site.client.getJob(queued?.id ?? "");
    return result ?? error?.code;
  });
}

export const DEPLOYMENTS: HarmlessPrograms = {
  "tasks and limits follow a deployment and its rollback": {
    rows: ["The last worker to connect"],
    outcome: ["2 attempts, limit 2", "5 attempts, limit 5", "2 attempts, limit 2"],
    async run(site) {
      const seen: string[] = [];
      for (const count of [2, 5, 2]) {
        await site.deploy({ tasks: [same(site, { maxAttempts: count, limits: [{ count }] })] });
        const [limit] = await site.client.limits.list();
        seen.push(
          `${(await site.client.tasks.get("same")).maxAttempts} attempts, limit ${limit?.count}`,
        );
      }
      return seen;
    },
  },
  "a subscription takes events while only a worker of other tasks runs": {
    rows: ["A subscription, `cancelOn`, `signalOn` or ordered limit"],
    outcome: ["ada"],
    async run(site) {
      const tasks = [same(site, { on: "signup" })];
      await site.deploy({ tasks });
      await site.deploy({ tasks: [same(site, { name: "other" })] });
      await site.client.emit("signup", "ada");
      await site.deploy({ tasks });
      return endsOfTask(site, "same", 1);
    },
  },
  "an application restarts beside a second pool that runs its task without on": {
    rows: ["A subscription, `cancelOn`, `signalOn` or ordered limit"],
    outcome: { subscriberCount: 1 },
    async run(site) {
      const tasks = [same(site, { on: "signup" })];
      await site.deploy({ tasks });
      await site.work({ tasks: [same(site)] });
      await site.deploy({ tasks });
      const { subscriberCount } = await site.client.emit("signup", "ada");
      return { subscriberCount };
    },
  },
  "a script defines a task by its name before each start of the worker that has its options": {
    rows: ["A worker's restart undoes"],
    outcome: { maxAttempts: 7, limits: [2] },
    async run(site) {
      for (let count = 0; count < 2; count += 1) {
        await site.client.tasks.put({ name: "same" });
        await site.deploy({ tasks: [same(site, { maxAttempts: 7, limits: [{ count: 2 }] })] });
      }
      const { maxAttempts } = await site.client.tasks.get("same");
      return { maxAttempts, limits: (await site.client.limits.list()).map(({ count }) => count) };
    },
  },
  "the check passes a deployment that raises a limit and adds a subscriber": {
    rows: ["`workflows check` passes"],
    outcome: 0,
    async run(site) {
      const mail = same(site, { name: "mail", on: "signup", limits: [{ count: 1 }] });
      // This subscriber is in a file without functions, which the pipeline does not check.
      await site.work({ tasks: [mail, same(site, { on: "signup" })] });
      await reach(site, await start(site, (ctx) => ctx.waitFor("go")), "signal:go");
      return (
        await site.baton(["workflows", "check", site.programFile("schema-0156/shop-program.ts")])
      ).exitCode;
    },
  },
  "new code adds a field to a template, and runs the job of an earlier event": {
    rows: ["A handler gets the input of any version's template"],
    outcome: "ada",
    run: (site) =>
      drainBacklog(site, {
        on: { event: "signup", input: { to: "${payload.email}", language: "en" } },
      }),
  },
  "new code drops a subscription, and keeps the handler for the queued jobs": {
    rows: ["A handler gets the input of any version's template"],
    outcome: "ada",
    run: (site) => drainBacklog(site, {}),
  },
  "a worker with a narrow key changes the key of its own limit, and then drops the limit": {
    rows: ["A task's definition replaces any limit"],
    outcome: [["${input.shop}"], ["${input.user}"], []],
    async run(site) {
      const apiKey = await site.key("worker");
      const seen: unknown[] = [];
      for (const keys of [["${input.shop}"], ["${input.user}"], []]) {
        await site.deploy({
          apiKey,
          tasks: [same(site, { limits: keys.map((key) => ({ key, count: 1 })) })],
        });
        seen.push((await site.client.limits.list()).map(({ key }) => key));
      }
      return seen;
    },
  },
};

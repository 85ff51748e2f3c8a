/** A namespace of its own with a worker, and the things that the forms of the dashboard act on. */
import { randomUUID } from "node:crypto";
import type { TestContext } from "node:test";

import { createClient, createWorker, durable, Fatal, task, type WorkflowContext } from "@baton/sdk";

import { until } from "../../server/test/until.ts";
import type { Site } from "./a-site.ts";

export type Namespace = Awaited<ReturnType<typeof aNamespace>>;

const fail = (): never => {
  throw new Fatal("The ledger is closed");
};

export async function aNamespace(test: TestContext, site: Site) {
  const namespace = `n${randomUUID().slice(0, 8)}`;
  const connection = { address: site.address, apiKey: site.apiKey, namespace };
  const client = createClient(connection);
  test.after(() => client.close());
  const start = async (options: Parameters<typeof createWorker>[0]) => {
    const worker = createWorker({ ...connection, restartGraceMs: 0, ...options });
    test.after(() => worker.stop());
    await worker.start();
    return worker;
  };
  await start({ tasks: [task({ name: "echo", run: () => 1 }), task({ name: "fail", run: fail })] });
  const within = (path: string) => `${path}${path.includes("?") ? "&" : "?"}namespace=${namespace}`;
  const api = <Answer>(method: string, path: string, body?: object) =>
    site.api<Answer>(method, within(path), body);

  const aRun = async (steps: object): Promise<string> => {
    const definition = { name: "order", steps };
    return (await api<{ runId: string }>("POST", "runs", { definition })).runId;
  };
  const aDeadJob = async (): Promise<string> => {
    const job = await client.enqueue("fail", null);
    await Promise.allSettled([job.result()]);
    return job.id;
  };
  /** A version of the application `shop`, with a limit and a function whose runs are pinned. */
  const deploy = (version: string) =>
    start({
      ...{ source: "shop", version, codeVersion: `commit-${version}` },
      tasks: [task({ name: "charge", limits: [{ count: 2 }], run: () => null })],
      workflows: [
        durable({ name: "ship", pin: true, run: (_: unknown, ctx) => ctx.waitFor("go") }),
      ],
    });
  return {
    site,
    name: namespace,
    client,
    within,
    api,
    start,
    aRun,
    aDeadJob,
    deploy,
    aDelayedJob: async () => (await client.enqueue("echo", null, { delay: "1d", tags: ["t"] })).id,
    aWaitingRun: () => aRun({ paid: { wait: { signal: "paid" } } }),
    aFailedRun: async () => (await client.runs.wait(await aRun({ charge: { task: "fail" } }))).id,
    /** The compensation of its step `charge` has failed. */
    anUnresolvedRun: async () => {
      const run = async (_: unknown, ctx: WorkflowContext) => {
        await ctx.step("charge", () => 30, { compensate: fail });
        fail();
      };
      await start({ source: "pay", workflows: [durable({ name: "pay", run })] });
      return (await client.runs.wait((await client.runs.start("pay", null)).id)).id;
    },
    aPinnedRun: async () => {
      const { id } = await client.runs.start("ship", null);
      await until(async () => (await client.runs.get(id)).activity === "waiting");
    },
    aSchedule: () =>
      api("PUT", "schedules/report", { rule: { cron: ["0 3 1 1 *"] }, job: { task: "echo" } }),
    aWorkflow: () => api("PUT", "workflows/order", { steps: { one: { pass: 1 } } }),
    subscribe: (filter: string) =>
      api("PUT", "app-subscriptions", { event: "placed", task: "echo", filter }),
    emit: () => client.emit("placed", { sum: 5 }, { id: "first" }),
  };
}

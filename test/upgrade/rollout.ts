/**
 * A shop deploys version 2 of its code and rolls back to version 1. The story uses what release 0.4 has added: manifests with `prune` and an
 * override, inputs that are mapped again, workers that connect through a URL, and a worker with a deadline.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import path from "node:path";
import { isDeepStrictEqual, promisify } from "node:util";

import type * as Sdk from "@baton/sdk";

import { logger } from "../../packages/server/test/values/a-site.ts";
import { pythonEnvironment } from "../python-environment.ts";
import type { Stage } from "../stage.ts";
import { entryOf, WAIT, WAIT_MS } from "./release.ts";
import { eventually } from "./upgrade.ts";

interface Shop {
  /** Of a server's HTTP port. */
  readonly url: string;
  readonly namespace: string;
  /** The tree whose SDK the shop uses. */
  readonly tree: string;
}

interface ShopWorker {
  readonly ended: Promise<unknown>;
  readonly drain: () => unknown;
}

type Version = "1" | "2";

const WORKERS = { TypeScript: typeScriptWorker, Python: pythonWorker };
export type Language = keyof typeof WORKERS;

const DECLARED = {
  1: { subscribers: ["fax", "mail"], mailLimit: 1 },
  2: { subscribers: ["mail"], mailLimit: 2 },
};

/**
 * Runs version 1, and leaves an override and queued jobs.
 *
 * @returns a function that plays the rest with the SDK of a tree, and asserts the results
 */
export async function beginRollout(
  stage: Stage,
  language: Language,
  shop: Shop,
): Promise<(tree: string) => Promise<void>> {
  const { createClient }: typeof Sdk = await import(entryOf(shop.tree, "@baton/sdk"));
  const { url: address, namespace } = shop;
  const client = createClient({ address, namespace, logger, connectTimeoutMs: WAIT_MS, ...WAIT });
  stage.after(() => client.close());
  const limitOf = async (task: string) =>
    (await client.limits.list()).find(({ name }) => name === `${task}/limit`)?.count;
  const isInForce = async (version: Version): Promise<boolean> => {
    const subscriptions = await client.appEvents.subscriptions();
    const subscribers = subscriptions.map(({ task }) => String(task)).sort();
    return isDeepStrictEqual({ subscribers, mailLimit: await limitOf("mail") }, DECLARED[version]);
  };
  const withWorker = async (tree: string, version: Version, act: () => Promise<unknown>) => {
    const { ended, drain } = await WORKERS[language]({ ...shop, tree }, version);
    try {
      await Promise.race([
        eventually(`the manifest of version ${version}`, () => isInForce(version)).then(act),
        ended.then(() => assert.fail(`The worker of version ${version} has stopped by itself.`)),
      ]);
    } finally {
      await Promise.all([drain(), ended]);
    }
  };
  const signUp = (email: string) => client.emit("signup", { email }, { id: email });
  const resultOf = async (task: string, email: string): Promise<unknown> => {
    const { deliveries } = await client.appEvents.get("signup", email);
    return client.job(deliveries.find((one) => one.task === task)?.jobId ?? "").result(WAIT);
  };

  // This creates the namespace, so that it can be read before the worker has connected.
  await client.queues.pause("unused");
  await withWorker(shop.tree, "1", async () => {
    // A manifest is in force before its worker is welcomed, and a drain in between would fail.
    await (await client.enqueue("fax", { email: "eve" })).result(WAIT);
    await client.limits.set({ name: "report/limit", task: "report", count: 9 });
  });
  const report = await client.enqueue("report", {});
  await signUp("ada");

  return async (tree) => {
    await withWorker(tree, "2", async () => {
      assert.equal(await resultOf("mail", "ada"), "version 2 mails <ada>");
    });
    const { state, attempts } = await report.get();
    assert.deepEqual([state, attempts], ["queued", []], "an hour does not fit the deadline");
    assert.equal((await signUp("bob")).subscriberCount, 1);
    await withWorker(tree, "1", async () => {
      assert.equal(await resultOf("mail", "bob"), "version 1 mails bob");
      assert.equal(await resultOf("fax", "ada"), "faxed");
      assert.equal(await report.result(WAIT), "reported");
      assert.equal(await limitOf("report"), 9);
      await client.deployments.reset("limit", "report/limit");
      await eventually("the declared limit", async () => (await limitOf("report")) === 3);
    });
  };
}

async function typeScriptWorker(shop: Shop, version: Version): Promise<ShopWorker> {
  const { createWorker, task }: typeof Sdk = await import(entryOf(shop.tree, "@baton/sdk"));
  const isNew = version === "2";
  const mail = task({
    name: "mail",
    attemptTimeout: "1m",
    limits: [{ count: Number(version) }],
    on: { event: "signup", input: { to: isNew ? "<${payload.email}>" : "${payload.email}" } },
    run: ({ to }: { to: string }) => `version ${version} mails ${to}`,
  });
  const report = task({ name: "report", limits: [{ count: 3 }], run: () => "reported" });
  const fax = task({ name: "fax", on: "signup", run: () => "faxed" });
  const worker = createWorker({
    ...{ address: shop.url, namespace: shop.namespace, logger, leaseMs: WAIT_MS },
    ...{ source: "shop", version, prune: true },
    tasks: isNew ? [mail, report] : [mail, report, fax],
  });
  return { ended: worker.run(isNew ? { until: "30m" } : {}), drain: () => worker.drain() };
}

async function pythonWorker({ tree, url, namespace }: Shop, version: Version): Promise<ShopWorker> {
  const program = path.join(import.meta.dirname, "rollout_worker.py");
  const ended = promisify(execFile)(pythonEnvironment(), [program, version], {
    env: {
      PYTHONPATH: path.join(tree, "python/src"),
      BATON_ADDRESS: url,
      BATON_NAMESPACE: namespace,
    },
  });
  return { ended, drain: () => ended.child.kill("SIGTERM") };
}

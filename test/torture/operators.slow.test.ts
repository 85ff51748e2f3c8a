/**
 * People pause, resume, cancel, retry, skip, rerun, restart, signal and approve runs at random moments, by two servers, one of
 * which is killed again and again. Whatever they do, each run ends, once, and leaves nothing behind.
 *
 * BATON_TORTURE_SECONDS  how long they do so (default 20)
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { BatonError, createWorker, task, type Client, type WorkflowDefinition } from "@baton/sdk";

import { aClient, aSite } from "../a-site.ts";
import { aServer } from "../server-process.ts";
import { aStage } from "../stage.ts";
import { until } from "../until.ts";
import { readRunTables } from "./run-tables.ts";

const SECONDS = Number(process.env["BATON_TORTURE_SECONDS"] ?? 20);
const RUNS = 40;
const PEOPLE = 8;
const KILL_INTERVAL_MS = 4_000;
const SETTLE_MS_MAX = 10 * 60_000;

const quiet = (): void => undefined;
const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };

const work = task({
  name: "work",
  maxAttempts: 1,
  run: async (durationMs: number, { signal }) => {
    await sleep(durationMs, undefined, { signal }).catch(() => signal.throwIfAborted());
    if (Math.random() < 0.1) throw new Error("bad luck");
  },
});

const CHILD: WorkflowDefinition = {
  name: "child",
  steps: { one: { task: "work", input: 5 }, two: { needs: "one", wait: { forMs: 20 } } },
};
const OPERATED: WorkflowDefinition = {
  name: "operated",
  steps: {
    first: { task: "work", input: 20 },
    parts: { needs: "first", task: "work", input: 10, each: [1, 2, 3, 4], parallelMax: 2 },
    child: { needs: "first", workflow: "child", optional: true },
    children: { needs: "first", workflow: "child", each: [1, 2], failuresMax: 1 },
    again: {
      needs: "first",
      loop: { items: [1, 2] },
      steps: { turn: { task: "work", input: 5 }, rest: { needs: "turn", wait: { forMs: 30 } } },
    },
    signal: { needs: "parts", wait: { signal: "go" } },
    approve: { needs: ["child", "children", "again"], approval: {} },
    last: { needs: ["signal", "approve"], task: "work", input: 5 },
  },
  finally: { clean: { task: "work", input: 5 } },
};
const STEPS = ["first", "parts", "child", "children", "again", "turn", "signal", "approve", "last"];
const KEEP = { decisions: [{ step: "*", answer: "keep" }] } as const;
const AGAIN = { decisions: [{ step: "*", answer: "again" }] } as const;

const DEEDS: readonly ((client: Client, run: string, step: string) => Promise<void>)[] = [
  ({ runs }, run) => runs.pause(run),
  ({ runs }, run) => runs.resume(run),
  ({ runs }, run) => runs.resume(run),
  ({ runs }, run) => runs.cancel(run),
  ({ runs }, run) => runs.retry(run, KEEP),
  ({ runs }, run) => runs.restart(run, undefined, AGAIN),
  ({ runs }, run, step) => runs.rerun(run, step, undefined, KEEP),
  ({ runs }, run, step) => runs.skip(run, step, KEEP),
  ({ runs }, run) => runs.signal(run, { name: "go" }),
  ({ runs }, run) => runs.approve(run, "approve", { isApproved: Math.random() < 0.7 }),
];

/** What people are told when they come too late, and when the server that they ask is killed or starts. */
const EXPECTED = new Set([
  "run_finished",
  "change_refused",
  "connection_failed",
  "deadline_exceeded",
  "unavailable",
]);

test("runs that people steer while a server is killed", async (t) => {
  const stage = aStage(t);
  const site = await aSite(stage);
  const second = await aServer(stage, site.url, { name: "second" });
  const clients = [site.client, aClient(stage, second.address)];
  const worker = createWorker({ address: site.address, tasks: [work], slots: 50, logger });
  stage.after(() => worker.stop());
  await worker.start();
  await site.client.workflows.put(CHILD);
  await site.client.workflows.put(OPERATED);
  const runs = await Promise.all(
    Array.from({ length: RUNS }, () => site.client.runs.start("operated")),
  );

  const endMs = performance.now() + SECONDS * 1_000;
  const said = new Map<string, number>();
  const steer = async (): Promise<void> => {
    while (performance.now() < endMs) {
      const [client, run, deed, step] = [some(clients), some(runs), some(DEEDS), some(STEPS)];
      const code = await deed(client, run.id, step).then(() => "done", codeOf);
      said.set(code, (said.get(code) ?? 0) + 1);
      await sleep(Math.random() * 50);
    }
  };
  const kill = async (): Promise<void> => {
    while (performance.now() < endMs) {
      await sleep(KILL_INTERVAL_MS);
      await second.kill();
      await second.start();
    }
  };
  await Promise.all([kill(), ...Array.from({ length: PEOPLE }, steer)]);
  t.diagnostic(`answers: ${JSON.stringify(Object.fromEntries(said))}`);

  const settled = await until("all runs to end", SETTLE_MS_MAX, async () => {
    await finish(site.client);
    const tables = await readRunTables(site.database);
    return tables.live.length === 0 && tables.timerCount === 0 ? tables : undefined;
  }).catch(async (error: unknown) => {
    const { live, timerCount } = await readRunTables(site.database);
    throw new Error(`${timerCount} timers, and stuck: ${live.join("\n")}`, { cause: error });
  });
  const ids = settled.runs.map(({ id }) => id);
  assert.equal(new Set(ids).size, ids.length, "a run has two ends");
  assert.deepEqual(
    runs.filter(({ id }) => !ids.includes(id)),
    [],
  );
  assert.deepEqual(
    [...said.keys()].filter((code) => code !== "done" && !EXPECTED.has(code)),
    [],
  );
  const { counts } = await site.client.countJobs({ states: ["queued", "running", "scheduled"] });
  assert.deepEqual(
    Object.values(counts).filter((count) => count > 0),
    [],
  );
});

/** Does what runs wait for. */
async function finish(client: Client): Promise<void> {
  for await (const { id, workflow } of client.runs.list({ states: ["running"] })) {
    const { pause } = await client.runs.get(id);
    if (pause?.by === "baton") await client.runs.retry(id, AGAIN).catch(codeOf);
    await client.runs.resume(id).catch(codeOf);
    if (workflow !== "operated") continue;
    await client.runs.signal(id, { name: "go" }).catch(codeOf);
    await client.runs.approve(id, "approve").catch(codeOf);
  }
}

function codeOf(error: unknown): string {
  if (error instanceof BatonError) return error.code;
  throw error;
}

function some<Item>(items: readonly Item[]): Item {
  const item = items[Math.floor(Math.random() * items.length)];
  assert.ok(item !== undefined);
  return item;
}

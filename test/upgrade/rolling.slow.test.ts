/** Replaces the two servers of a cluster in turn, while clients and workers of the release keep it busy. */
import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";

import type { Client, StepDefinition } from "@baton/sdk";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import {
  isAtLeast,
  missingHistory,
  RELEASES,
  type ReleaseCommit,
} from "../../scripts/revisions.ts";
import { aStage } from "../stage.ts";
import { beginStories } from "./behaviour/play-stories.ts";
import { beginRollout } from "./behaviour/rollout.ts";
import { programIn, Release, TODAY, WAIT } from "./release.ts";
import { eventually } from "./upgrade.ts";

const PRODUCERS = 4;
const JOBS_PER_ROUND = 10;
/** Rounds that each mix of versions completes before the next server is replaced. */
const ROUNDS_PER_PHASE = 20;
const TICK_MS = 1_000;

const call = (value: string): StepDefinition => ({
  task: "step",
  input: { of: "${input}", value },
});
const ORDER = {
  name: "order",
  steps: {
    first: call("slow"),
    items: { needs: "first", each: ["a", "b"], ...call("${item}") },
    pause: { needs: "items", wait: { forMs: 10 } },
    again: { needs: "pause", loop: { items: ["c", "d"] }, steps: { one: call("${again.item}") } },
    child: { needs: "again", workflow: "child", input: "${input}" },
  },
  output: ["${items.output[1].value}", "${again.output.iterations}", "${child.output.value}"],
};
const ORDER_CALLS = ["slow", "a", "b", "c", "d", "e"];

const FUNCTION_CALLS = ["f1", "f2", "f3"];

// The servers of the first release must all stop before an upgrade.
for (const { commit } of RELEASES.slice(1)) {
  const skip = await missingHistory(TODAY, commit);
  it(`a rolling upgrade from ${commit} loses and doubles no job, step or tick`, { skip }, (t) =>
    roll(t, commit),
  );
}

async function roll(t: TestContext, commit: ReleaseCommit): Promise<void> {
  const hasFunctions = commit !== "7599a007";
  const stage = aStage(t);
  const release = await Release.build(stage, commit);
  const settings = {
    DATABASE_URL: databaseUrl(await anEmptyDatabaseConnection(stage)),
    BATON_METRICS_PORT: "off",
  };
  const [one, other] = [await release.server(settings), await release.server(settings)];
  // A worker on each server, so that both versions decide steps of the same runs.
  // With functions one worker is today's, so that both SDKs continue each other's histories.
  const workers = [
    [one, release.directory],
    [other, hasFunctions ? TODAY : release.directory],
  ] as const;
  await Promise.all(
    workers.map(([{ address }, tree]) => {
      const flags = hasFunctions ? [`--tasks=${programIn(tree, "functions-program.ts")}`] : [];
      return release.workerOf(tree, { BATON_ADDRESS: address }, ...flags).message();
    }),
  );
  const connect = () => release.client({ address: `${one.address},${other.address}` });
  const client = connect();
  await client.workflows.put({ name: "child", steps: { last: call("e") } });
  await client.workflows.put(ORDER);
  const isDefined = () => client.workflows.get("function-busy").then(Boolean, () => false);
  if (hasFunctions) await eventually("the functions", isDefined);
  await client.schedules.put({
    ...{ name: "ticks", task: "step", input: { of: "ticks", value: "${tick.nominalTime}" } },
    ...{ every: { intervalMs: TICK_MS }, catchUp: "all", overlap: "allow" },
  });
  const held = await client.enqueue("step", { of: "held", value: "halt" });
  const expected = ["held halt"];
  const stop = new AbortController();
  stage.after(() => stop.abort());
  const failures: unknown[] = [];
  let roundCount = 0;
  const produce = async (producer: Client): Promise<void> => {
    while (!stop.signal.aborted) {
      roundCount += 1;
      const of = `round-${roundCount}`;
      const rounds = hasFunctions ? [round, functionRound] : [round];
      expected.push(...(await Promise.all(rounds.map((play) => play(producer, of)))).flat());
    }
  };
  const producers = Array.from({ length: PRODUCERS }, () =>
    produce(connect()).catch((error: unknown) => {
      failures.push(error);
      stop.abort(error);
    }),
  );
  const phase = async (): Promise<void> => {
    await eventually(
      "both workers",
      async () => (await client.workers()).filter(({ state }) => state === "active").length === 2,
    );
    const goal = roundCount + ROUNDS_PER_PHASE;
    await eventually("progress", () => stop.signal.aborted || roundCount >= goal);
    stop.signal.throwIfAborted();
  };

  const begin = async (prefix: string) =>
    isAtLeast(commit, "5405dd86")
      ? beginStories(t, { address: one.address, tree: release.directory }, { prefix, caseCount: 2 })
      : undefined;
  const reference = await (
    await begin("twin")
  )?.({ address: other.address, tree: release.directory });

  await phase();
  // The second change is a rollback: the release starts on the new schema, and continues what today's server has begun.
  for (const [server, tree] of [
    [one, TODAY],
    [one, release.directory],
    [other, TODAY],
    [one, TODAY],
  ] as const) {
    const finish = await begin(`round-${roundCount}`);
    const shop = { url: server.origin, namespace: `shop-${roundCount}`, tree: release.directory };
    const finishRollout = isAtLeast(commit, "60945079")
      ? await beginRollout(stage, "TypeScript", shop)
      : undefined;
    await server.replace(tree);
    await finishRollout?.(tree);
    assert.deepEqual(await finish?.({ address: server.address, tree }), reference);
    await phase();
  }
  const upgradedAtMs = Date.now();
  stop.abort();
  await Promise.all(producers);
  assert.deepEqual(failures, []);
  release.proceed();
  await held.result(WAIT);
  const ticks = () =>
    release
      .calls()
      .filter(({ of }) => of === "ticks")
      .map(({ value }) => Date.parse(String(value)))
      .sort((a, b) => a - b);
  await eventually("a tick after the upgrade", () => ticks().some((atMs) => atMs > upgradedAtMs));
  await client.schedules.pause("ticks");
  await eventually("all jobs to succeed", async () => {
    // The stories leave dead jobs on purpose.
    const { counts } = await client.countJobs(reference && { task: "step" });
    return Object.entries(counts).every(([state, count]) => state === "succeeded" || count === 0);
  });

  const calls = release.calls().filter(({ of }) => of !== "ticks");
  assert.deepEqual(calls.map(({ of, value }) => `${of} ${String(value)}`).sort(), expected.sort());
  const [firstMs = 0, ...later] = ticks();
  assert.deepEqual(
    later,
    later.map((_atMs, index) => firstMs + (index + 1) * TICK_MS),
  );
  t.diagnostic(`${calls.length} jobs, ${roundCount} runs, ${later.length + 1} ticks`);
}

/** A function that gets a signal, and a burst of debounced jobs. @returns the calls due */
async function functionRound(client: Client, of: string): Promise<readonly string[]> {
  const run = await client.runs.start("function-busy", of);
  await client.runs.signal(run.id, { name: "paid", payload: 9, id: of });
  const submit = (value: string, delayMs: number) =>
    client.enqueue("step", { of, value }, { debounce: { key: of, delayMs } });
  await submit("replaced", WAIT.timeoutMs);
  assert.deepEqual(await (await submit("last", 1)).result(WAIT), { value: "last" });
  assert.deepEqual(await run.result(WAIT), [{ value: "f3" }, 9]);
  return [...FUNCTION_CALLS, "last"].map((value) => `${of} ${value}`);
}

/** Submits jobs and a run, and checks their results. With keys, the SDK repeats a call that was cut off. @returns the calls due */
async function round(client: Client, of: string): Promise<readonly string[]> {
  const values = Array.from({ length: JOBS_PER_ROUND }, (_, index) => index);
  const run = await client.runs.start("order", of, { idempotencyKey: of });
  const jobs = await client.enqueueMany(
    "step",
    values.map((value) => ({ of, value })),
    (_input, index) => ({ idempotencyKey: `${of} ${index}` }),
  );
  assert.deepEqual(await run.result(WAIT), ["b", 2, "e"]);
  assert.deepEqual(await jobs[0]?.result(WAIT), { value: 0 });
  return [...ORDER_CALLS, ...values].map((value) => `${of} ${value}`);
}

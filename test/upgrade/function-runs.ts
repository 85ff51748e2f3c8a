/** Runs of functions-program.ts, halted in every kind of step and in compensation. */
import assert from "node:assert/strict";

import type { Run } from "@baton/sdk";

import { isAtLeast } from "../../scripts/revisions.ts";
import { endByHand } from "./end-by-hand.ts";
import { WAIT } from "./release.ts";
import { eventually, outcomeOf, retryOldRun, type Site, type Work } from "./upgrade.ts";

interface FunctionCase {
  /** The values of its calls after "before": those before the upgrade, and those after it. */
  readonly calls: readonly [readonly unknown[], readonly unknown[]];
  /** @default one of its steps is running */
  readonly isHalted?: (run: Run) => boolean;
  readonly halt?: (site: Site, id: string) => Promise<unknown>;
  readonly resume?: (site: Site, id: string) => Promise<unknown>;
  readonly end: object;
  /** If `durable` cannot continue it in the older form: the calls after the upgrade, and the steps that are left to undo by hand. */
  readonly byHand?: { readonly calls: readonly unknown[]; readonly unresolved: readonly string[] };
}

const HALT = { value: "halt" };
const succeeded = (output: unknown) => ({ state: "succeeded", output });
const HALTS = { calls: [["halt"], ["after"]], end: succeeded(HALT) } as const;
const WAITS = { calls: [[], ["after"]], isHalted: isWaiting } as const;
const RETRIES = {
  calls: [["fail"], ["fail", "after"]],
  end: succeeded({ value: "fail" }),
} as const;
const pay = ({ client }: Site, id: string) => client.runs.signal(id, { name: "paid", payload: 9 });
const cancel = ({ client }: Site, id: string) => client.runs.cancel(id);
const hasFailed = ({ state }: Run): boolean => state === "failed";

function isWaiting({ steps }: Run): boolean {
  return steps.some(({ name, state }) => /^(main|signal:)/.test(name) && state === "running");
}

const CASES: Readonly<Record<string, FunctionCase>> = {
  step: HALTS,
  "step-retry": RETRIES,
  failure: {
    calls: [["fatal"], ["fatal", "after"]],
    isHalted: hasFailed,
    resume: retryOldRun,
    end: succeeded({ value: "fatal" }),
  },
  call: HALTS,
  "call-retry": RETRIES,
  "child-function": {
    calls: [["halt"], ["second", "after"]],
    end: succeeded([HALT, { value: "second" }]),
  },
  "child-graph": HALTS,
  sleep: { ...WAITS, end: { state: "succeeded" } },
  "sleep-until": { ...WAITS, end: { state: "succeeded" } },
  signal: { ...WAITS, resume: pay, end: succeeded(9) },
  "signal-timeout": { ...WAITS, end: succeeded("late") },
  "early-signal": { ...HALTS, halt: pay, end: succeeded([HALT, 9]) },
  approval: {
    ...WAITS,
    resume: ({ baton }, id) => baton("runs", "approve", id, "--comment", "fine"),
    end: succeeded("fine"),
  },
  race: { ...WAITS, resume: pay, end: succeeded({ winner: "paid", value: 9 }) },
  branches: { ...HALTS, resume: pay, end: succeeded([HALT, 9, null]) },
  "repeated-name": { calls: [[1, "halt"], ["after"]], end: succeeded([{ value: 1 }, HALT]) },
  "recorded-values": { ...WAITS, end: succeeded(true) },
  continued: { calls: [["halt"], []], end: succeeded(HALT) },
  pause: {
    ...HALTS,
    halt: ({ client }, id) => client.runs.pause(id, "upgrade"),
    resume: ({ client }, id) => client.runs.resume(id),
  },
  compensation: {
    calls: [["reserve", "charge", "halt"], ["release"]],
    end: { state: "failed" },
    byHand: { calls: [], unresolved: ["reserve"] },
  },
  "compensating-call": {
    calls: [["reserve", "charge", "halt"], ["release"]],
    end: { state: "failed" },
    byHand: { calls: [], unresolved: ["reserve"] },
  },
  "failed-compensation": {
    calls: [["charge", "fatal"], ["fatal"]],
    isHalted: hasFailed,
    resume: retryOldRun,
    end: { state: "failed" },
    byHand: { calls: [], unresolved: ["charge"] },
  },
  "later-cancel": {
    calls: [["charge"], ["refund"]],
    isHalted: isWaiting,
    resume: cancel,
    end: { state: "cancelled" },
  },
  "cancel-in-finally": {
    calls: [["charge"], ["halt", "refund"]],
    isHalted: isWaiting,
    halt: async (site, id) => {
      await cancel(site, id);
      await eventually("its finally", () =>
        site.calls("function-cancel-in-finally").includes("halt"),
      );
    },
    end: { state: "cancelled" },
    byHand: { calls: ["halt"], unresolved: ["charge"] },
  },
};

export async function leaveFunctionRuns(site: Site): Promise<readonly Work[]> {
  // A worker registers its workflows one by one.
  const names = [...Object.keys(CASES), "child"].map((name) => `function-${name}`);
  await site.left("functions", async () => {
    for (const name of [...names, "graph-child"])
      await eventually(name, () => site.client.workflows.get(name).then(Boolean, () => false));
  });
  return Promise.all(
    Object.entries(CASES).map(([name, one]) => leaveRun(site, `function-${name}`, one)),
  );
}

async function leaveRun(site: Site, name: string, one: FunctionCase): Promise<Work> {
  const { runs } = site.client;
  const [earlier, later] = one.calls;
  const start = () => runs.start(name, name, { idempotencyKey: name });
  const id = await site.left(name, async () => {
    const run = await start();
    await eventually(
      `the run ${name} to halt`,
      async () =>
        site.calls(name).length > earlier.length &&
        (one.isHalted?.(await runs.get(run.id)) ?? true),
    );
    await one.halt?.(site, run.id);
    return run.id;
  });
  const effects = () => site.release.calls().filter(({ of }) => of === name);
  const byHand = site.isUpgraded && !isAtLeast(site.commit, "5405dd86") ? one.byHand : undefined;
  return {
    name: `a run halted in ${name}`,
    isEndedByHand: byHand !== undefined,
    read: async () => {
      const { state, pause, steps } = await runs.get(id);
      const ended = steps.filter((step) => step.name === "before");
      return { state, pause, ended, calls: effects() };
    },
    finish: async () => {
      await one.resume?.(site, id);
      if (byHand !== undefined) assert.deepEqual(await endByHand(site, id), byHand.unresolved);
      const run = await runs.wait(id, WAIT);
      if (byHand === undefined) assert.partialDeepStrictEqual(run, one.end);
      const values = effects().map(({ value }) => value);
      assert.deepEqual(values, ["before", ...earlier, ...(byHand?.calls ?? later)]);
      assert.equal((await start()).id, id, "its idempotency key holds");
      // The keys of a child have its id.
      const keys = effects().map(({ key }) => (key?.includes(id) === true ? key : undefined));
      return outcomeOf(run, { values, keys });
    },
  };
}

/** Runs halted inside every kind of step. `set`, `pass` and `end` take no time, so they stand before and after a halt. */
import assert from "node:assert/strict";

import type { Run, StepDefinition, WorkflowDefinition } from "@baton/sdk";

import { readJob, RETRY_LATER } from "./jobs.ts";
import { WAIT } from "./release.ts";
import { eventually, LATER_MS, outcomeOf, retryOldRun, type Site, type Work } from "./upgrade.ts";

/** The step `main` runs between a job and a step that reads the outputs of both. The input of the run is its name. */
interface RunCase {
  readonly main: StepDefinition;
  readonly workflow?: Partial<WorkflowDefinition>;
  /** The calls of the task in `main` before the upgrade, and after it. */
  readonly calls?: readonly [readonly unknown[], readonly unknown[]];
  /** @default `main` is running */
  readonly isHalted?: (run: Run, site: Site) => boolean | Promise<boolean>;
  readonly halt?: (site: Site, id: string) => Promise<unknown>;
  readonly resume?: (site: Site, id: string) => Promise<unknown>;
  /** Of `main`. */
  readonly output?: unknown;
  /** For a run that ends in another way. */
  readonly end?: object;
}

export const call = (value: unknown, more: StepDefinition = {}): StepDefinition => ({
  task: "step",
  input: { of: "${input}", value },
  ...more,
});
const HALT = { value: "halt" };
const ITEMS = ["a", "halt", "c"];
const ITEM_CALLS = [["a", "halt"], ["c"]] as const;
const ITEM_OUTPUTS = ITEMS.map((value) => ({ value }));
const PAIR = { first: call("halt"), second: call("after ${first.output.value}") };
const PAIR_CALLS = [["halt"], ["after halt"]] as const;
const PAIR_OUTPUT = { value: "after halt" };
const mainOf = (run: Run) => run.steps.find(({ name }) => name === "main");

const CASES: Readonly<Record<string, RunCase>> = {
  task: { main: call("halt"), calls: [["halt"], []], output: HALT },
  delay: { main: call(1, { delayMs: LATER_MS }), calls: [[], [1]], output: { value: 1 } },
  retry: {
    main: call("fail", { retry: RETRY_LATER }),
    isHalted: async (run, { client }) =>
      (await client.getJob(mainOf(run)?.jobId ?? "")).state === "scheduled",
    calls: [["fail"], ["fail"]],
    output: { value: "fail" },
  },
  each: {
    main: call("${item}", { each: ITEMS, parallelMax: 1 }),
    calls: ITEM_CALLS,
    output: ITEM_OUTPUTS,
  },
  "each-with-failure": {
    main: call("${item}", { each: ["fatal", "halt"], parallelMax: 1, failuresMax: 1 }),
    calls: [["fatal", "halt"], []],
    output: [null, HALT],
  },
  "each-with-steps": {
    main: {
      each: ITEMS,
      parallelMax: 1,
      steps: { get: call("${item}"), put: { pass: "${get.output}" } },
    },
    calls: ITEM_CALLS,
    output: ITEM_OUTPUTS,
  },
  "each-with-workflow": {
    main: { each: [1, 2], parallelMax: 1, workflow: "child", input: "${input}" },
    calls: [["halt"], ["after halt", "halt", "after halt"]],
    output: [PAIR_OUTPUT, PAIR_OUTPUT],
  },
  workflow: {
    main: { workflow: "child", input: "${input}" },
    calls: PAIR_CALLS,
    output: PAIR_OUTPUT,
  },
  group: {
    workflow: { output: "${second.output}" },
    main: { steps: PAIR },
    calls: PAIR_CALLS,
    end: { state: "succeeded", output: PAIR_OUTPUT },
  },
  switch: {
    main: {
      switch: "${before.output.value}",
      cases: { before: PAIR, default: { wrong: call("wrong") } },
    },
    calls: PAIR_CALLS,
    output: { case: "before" },
  },
  "loop-over-items": {
    main: { loop: { items: ITEMS, keptMax: 3 }, steps: { one: call("${main.item}") } },
    calls: ITEM_CALLS,
    output: {
      iterations: 3,
      last: { one: { value: "c" } },
      kept: ITEM_OUTPUTS.map((one) => ({ one })),
    },
  },
  "loop-with-set": {
    workflow: { variables: { next: "a", seen: "" }, output: "${variables.seen}" },
    main: {
      loop: { while: "main.iteration < 3" },
      steps: {
        one: call("${variables.next}"),
        keep: { set: { next: "halt", seen: "${variables.seen} ${one.output.value}" } },
      },
    },
    calls: [["a", "halt"], ["halt"]],
    end: { state: "succeeded", output: " a halt halt" },
  },
  "wait-for-time": { main: { wait: { forMs: LATER_MS } }, output: null },
  "wait-until": {
    get main() {
      return { wait: { until: new Date(Date.now() + LATER_MS).toISOString() } };
    },
    output: null,
  },
  "wait-for-signal": {
    main: { wait: { signal: "paid" } },
    resume: ({ baton }, id) => baton("runs", "signal", id, "paid", "900"),
    output: 900,
  },
  "wait-with-timeout": {
    main: { wait: { signal: "never", forMs: LATER_MS } },
    end: { state: "failed" },
  },
  "early-signal": {
    workflow: { output: "${paid.output}" },
    main: { steps: { first: call("halt"), paid: { needs: "first", wait: { signal: "paid" } } } },
    halt: ({ client }, id) => client.runs.signal(id, { name: "paid", payload: 900 }),
    calls: [["halt"], []],
    end: { state: "succeeded", output: 900 },
  },
  approval: {
    main: { approval: {} },
    resume: ({ baton }, id) => baton("runs", "approve", id, "--comment", "fine"),
    output: { isApproved: true, comment: "fine" },
  },
  end: {
    main: {
      steps: {
        early: { pass: 1 },
        skipped: call("wrong", { if: "early.output == 2" }),
        ignored: call("fatal", { optional: true }),
        first: call("halt", { needs: "ignored" }),
        stop: {
          end: {
            state: "succeeded",
            output: ["${early.output}", "${ignored.state}", "${first.output}"],
          },
        },
      },
    },
    calls: [["fatal", "halt"], []],
    end: { state: "succeeded", output: [1, "ignored", HALT] },
  },
  finally: {
    workflow: { finally: PAIR },
    main: call("fatal"),
    isHalted: (run) => mainOf(run)?.state === "failed",
    calls: [["fatal", "halt"], ["after halt"]],
    end: { state: "failed" },
  },
  "run-timeout": {
    workflow: { timeoutMs: LATER_MS },
    main: { approval: {} },
    end: { state: "failed" },
  },
  pause: {
    main: { workflow: "child", input: "${input}" },
    halt: ({ client }, id) => client.runs.pause(id, "upgrade"),
    resume: ({ client }, id) => client.runs.resume(id),
    calls: PAIR_CALLS,
    output: PAIR_OUTPUT,
  },
  failure: {
    main: call("fatal"),
    isHalted: ({ state }) => state === "failed",
    resume: retryOldRun,
    calls: [["fatal"], ["fatal"]],
    output: { value: "fatal" },
  },
};

export async function leaveNativeRuns(site: Site): Promise<readonly Work[]> {
  await site.left("child", () => site.client.workflows.put({ name: "child", steps: PAIR }));
  return [...(await leaveRuns(site, CASES)), await leaveLimitedRun(site)];
}

/** It has no twin in schema 0075, whose retry repeated the succeeded steps of an item. */
export function leaveFailedItem(site: Site): Promise<Work> {
  return leaveRun(site, "failure-in-item", {
    main: { each: [1], steps: { get: call("a"), put: call("fatal", { needs: "get" }) } },
    isHalted: ({ state }) => state === "failed",
    resume: retryOldRun,
    calls: [["a", "fatal"], ["fatal"]],
    output: [{ value: "fatal" }],
  });
}

/** Steps that the server runs itself; their queue must be paused. @param url answers `{"answer":42}` */
export function leaveNativeSystemRuns(site: Site, url: string): Promise<readonly Work[]> {
  return leaveRuns(site, {
    script: { main: { script: "input.length", input: ITEMS }, output: 3 },
    jq: { main: { jq: ".[0]", input: ITEMS }, output: "a" },
    http: {
      workflow: { output: "${main.output.body.answer}" },
      main: { http: { url } },
      end: { state: "succeeded", output: 42 },
    },
  });
}

function leaveRuns(site: Site, cases: typeof CASES): Promise<readonly Work[]> {
  return Promise.all(Object.entries(cases).map(([name, one]) => leaveRun(site, name, one)));
}

async function leaveRun(site: Site, name: string, one: RunCase): Promise<Work> {
  const { runs, workflows } = site.client;
  const {
    calls: [earlier, later] = [[], []],
    isHalted = (run) => mainOf(run)?.state === "running",
  } = one;
  const steps = {
    before: call("before"),
    main: { needs: "before", ...one.main },
    after: { pass: ["${before.output.value}", "${main.output}"] },
  };
  const start = () => runs.start(name, name, { idempotencyKey: name });
  const id = await site.left(`run ${name}`, async () => {
    await workflows.put({ name, steps, ...one.workflow });
    const run = await start();
    await eventually(
      `the run ${name} to halt`,
      async () =>
        site.calls(name).length > earlier.length && isHalted(await runs.get(run.id), site),
    );
    await one.halt?.(site, run.id);
    return run.id;
  });
  return {
    name: `a run halted in ${name}`,
    read: async () => {
      const run = await runs.get(id);
      const jobs = run.steps.flatMap(({ jobId }) =>
        jobId === undefined ? [] : [readJob(site.client.job(jobId))],
      );
      return [run, await Promise.all(jobs), await workflows.get(name), site.calls(name)];
    },
    finish: async () => {
      await one.resume?.(site, id);
      const run = await runs.wait(id, WAIT);
      const { state, output } = run;
      const end = one.end ?? { state: "succeeded", output: ["before", one.output] };
      assert.deepEqual({ state, ...(state === "succeeded" && { output }) }, end);
      assert.deepEqual(site.calls(name), ["before", ...earlier, ...later]);
      assert.equal((await start()).id, id, "its idempotency key holds");
      return outcomeOf(run, site.calls(name));
    },
  };
}

/** The release starts `inner` at once, with null. Its compiler also made `middle` wait for the whole group. */
export async function leaveStoredWorkflow({ client, left }: Site): Promise<Work> {
  const steps = {
    slow: { wait: { forMs: 50 } },
    group: { steps: { first: { pass: "${slow.state}" }, inner: { pass: "${middle.output}" } } },
    middle: { pass: "${first.output}" },
  };
  await left("stored workflow", () =>
    client.workflows.put({ name: "stored", steps, output: "${inner.output}" }),
  );
  return {
    name: "a stored workflow whose steps read across a group",
    read: () => client.workflows.get("stored").then(({ definition }) => definition),
    finish: async () => {
      assert.equal(await (await client.runs.start("stored", null)).result(WAIT), "succeeded");
    },
  };
}

async function leaveLimitedRun({ client: { runs }, calls, left }: Site): Promise<Work> {
  const start = () => runs.start("child", "run-limit", { limit: { key: "one", count: 1 } });
  const id = await left("limited run", async () => {
    await start();
    const waiting = await start();
    await eventually("the first run of the limit", () => calls("run-limit").length > 0);
    return waiting.id;
  });
  return {
    name: "a run that waits for a limit",
    read: () => runs.get(id),
    finish: async () => {
      assert.deepEqual((await runs.wait(id, WAIT)).output, PAIR_OUTPUT);
      assert.deepEqual(calls("run-limit"), [PAIR_CALLS, PAIR_CALLS].flat(2));
      return outcomeOf(await runs.get(id), calls("run-limit"));
    },
  };
}

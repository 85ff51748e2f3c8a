/** Runs with what generated workflows lack: timers, limits, `finally` after a cancel, and `onFailure`. Each shape says what it must do. */
import type { Client, StartRunOptions, WorkflowDefinition } from "@baton/sdk";

import { LOAD_TASK, type LoadInput } from "./load-job.ts";

/** What a run of a shape must look like when it is over. */
export interface RunShape {
  readonly definition: WorkflowDefinition;
  readonly outcome: "succeeded" | "failed" | "cancelled";
  /** How many jobs each step has. */
  readonly jobs: Readonly<Record<string, number>>;
  /** Pairs of steps: no job of the second begins before all of the first have ended. */
  readonly order: readonly (readonly [string, string])[];
  /** How many child runs it has. */
  readonly childCount?: number;
}

/** Runs with one key at the same time. */
export const LIMIT = 2;
const LIMIT_KEYS = 3;

const work = (step: string, different: Partial<LoadInput> = {}) => ({
  task: LOAD_TASK,
  input: {
    number: 1,
    durationMs: 5,
    isFailingOnce: false,
    place: `\${run.id}/${step}`,
    ...different,
  },
});

export const SHAPES: Readonly<Record<string, RunShape>> = {
  "torture-waits": {
    definition: {
      name: "torture-waits",
      steps: {
        before: work("before"),
        pause: { wait: { forMs: 700 }, needs: "before" },
        signal: { wait: { signal: "go" }, needs: "pause" },
        after: { ...work("after", { isFailingOnce: true }), needs: "signal" },
      },
    },
    outcome: "succeeded",
    jobs: { before: 1, after: 1 },
    order: [["before", "after"]],
  },
  "torture-limited": {
    definition: {
      name: "torture-limited",
      steps: { first: work("first"), second: { ...work("second"), needs: "first" } },
    },
    outcome: "succeeded",
    jobs: { first: 1, second: 1 },
    order: [["first", "second"]],
  },
  "torture-cancelled": {
    definition: {
      name: "torture-cancelled",
      steps: {
        long: work("long", { durationMs: 600_000 }),
        child: { workflow: "torture-endless" },
        never: { ...work("never"), needs: "long" },
      },
      finally: { clean: work("clean") },
    },
    outcome: "cancelled",
    jobs: { long: 1, clean: 1 },
    order: [],
    childCount: 1,
  },
  "torture-endless": {
    definition: { name: "torture-endless", steps: { wait: { wait: { signal: "never" } } } },
    outcome: "cancelled",
    jobs: {},
    order: [],
  },
  "torture-failing": {
    definition: {
      name: "torture-failing",
      steps: {
        fail: { ...work("fail", { isFailingOnce: true }), maxAttempts: 1 },
        never: { ...work("never"), needs: "fail" },
      },
      onFailure: "torture-refund",
    },
    outcome: "failed",
    jobs: { fail: 1 },
    order: [],
  },
  "torture-refund": {
    definition: { name: "torture-refund", steps: { refund: work("refund") } },
    outcome: "succeeded",
    jobs: { refund: 1 },
    order: [],
  },
};

/** Those that the load starts; the others are started by these. */
const STARTED = ["torture-waits", "torture-limited", "torture-cancelled", "torture-failing"];

/** The shape and the options of a run, from its number alone. */
export function loadRun(number: number): {
  readonly workflow: string;
  readonly options: StartRunOptions;
} {
  const workflow = STARTED[number % STARTED.length] ?? "torture-waits";
  if (workflow !== "torture-limited") {
    return { workflow, options: number % 2 === 0 ? { idempotencyKey: `run ${number}` } : {} };
  }
  const key = `key ${Math.floor(number / STARTED.length) % LIMIT_KEYS}`;
  return { workflow, options: { limit: { key, count: LIMIT } } };
}

export async function putShapes(client: Client): Promise<void> {
  for (const { definition } of Object.values(SHAPES)) await client.workflows.put(definition);
}

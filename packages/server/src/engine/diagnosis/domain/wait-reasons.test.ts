import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { waitReasonsOf, type ExplainedJob, type LaneFacts } from "./wait-reasons.ts";

const CREATED = new Date("2026-11-22T10:00:00Z");
const LATER = new Date("2026-11-22T11:00:00Z");
const END = new Date("2026-11-22T12:00:00Z");

const queued: ExplainedJob = {
  task: "mail",
  queue: "default",
  state: "queued",
  attempt: 0,
  createdAt: CREATED,
};
/** A queue that is open, with a worker that has a free slot. */
const served: LaneFacts = {
  pauses: [],
  pausedWorkers: [],
  workerCount: 1,
  slotCount: 10,
  freeSlotsMax: 1,
  taskQueues: ["default"],
  workerSeenAt: undefined,
};

describe("why a job does not run", () => {
  it("has no reason for a job that is about to start, runs or has ended", () => {
    const holds = (["queued", "running", "succeeded", "dead"] as const).map((state) =>
      waitReasonsOf({ ...queued, state }, served, "default"),
    );

    assert.deepEqual(holds, [[], [], [], []]);
  });

  const cases: Readonly<
    Record<string, readonly [Partial<ExplainedJob>, Partial<LaneFacts>, readonly unknown[]]>
  > = {
    "that no worker has its task": [
      {},
      { workerCount: 0, taskQueues: [] },
      [
        {
          kind: "no_worker",
          message:
            'No connected worker has the task "mail". Start one: baton worker --tasks <file>',
          since: CREATED,
          command: "baton worker --tasks <file>",
        },
      ],
    ],
    "since when no worker has its task, when the last one left after the job had come": [
      { queue: "slow" },
      { workerCount: 0, taskQueues: [], workerSeenAt: LATER },
      [
        {
          kind: "no_worker",
          message:
            'No connected worker has the task "mail". Start one: baton worker --tasks <file> --queues slow',
          since: LATER,
          command: "baton worker --tasks <file> --queues slow",
        },
      ],
    ],
    "that workers with its task take jobs from other queues": [
      { queue: "slow" },
      { workerCount: 0, taskQueues: ["a", "b", "c", "d", "e", "f"] },
      [
        {
          kind: "queue_not_served",
          message:
            'Workers with the task "mail" take no jobs from the queue "slow", only from a, b, c, d, e, …. ' +
            "Start one that does: baton worker --tasks <file> --queues slow",
          since: CREATED,
          command: "baton worker --tasks <file> --queues slow",
        },
      ],
    ],
    "that the only worker for it is paused": [
      {},
      { workerCount: 0, taskQueues: [], pausedWorkers: ["w1"] },
      [
        {
          kind: "workers_paused",
          message: 'The worker "w1" for this task is paused. Resume: baton resume worker w1',
          command: "baton resume worker w1",
        },
      ],
    ],
    "that all slots are busy": [
      {},
      { workerCount: 2, slotCount: 20, freeSlotsMax: 0 },
      [
        {
          kind: "slots_busy",
          message:
            "All 20 slots of the 2 workers for this task are busy. " +
            "Start more workers, or give them more slots: baton worker --slots <n>",
          command: "baton worker --slots <n>",
          slots: { needed: 1, freeMax: 0, workerCount: 2 },
        },
      ],
    ],
    "that its queue is paused, and that no worker has its task either": [
      {},
      {
        pauses: [
          { kind: "queue", name: "default", at: LATER, by: "ada", reason: "deploying", until: END },
        ],
        workerCount: 0,
        taskQueues: [],
      },
      [
        {
          kind: "queue_paused",
          message:
            'The queue "default" is paused by ada until 2026-11-22T12:00:00.000Z (deploying). ' +
            "Resume it: baton resume queue default",
          since: LATER,
          by: "ada",
          until: END,
          command: "baton resume queue default",
        },
        {
          kind: "no_worker",
          message:
            'No connected worker has the task "mail". Start one: baton worker --tasks <file>',
          since: CREATED,
          command: "baton worker --tasks <file>",
        },
      ],
    ],
    "that its task is paused, with a command that a shell understands": [
      {},
      { pauses: [{ kind: "task", name: "Ada's task", at: LATER, by: "" }] },
      [
        {
          kind: "task_paused",
          message: `The task "Ada's task" is paused. Resume it: baton resume task 'Ada'\\''s task'`,
          since: LATER,
          by: undefined,
          until: undefined,
          command: `baton resume task 'Ada'\\''s task'`,
        },
      ],
    ],
    "that it is scheduled": [
      { state: "scheduled", runAt: LATER },
      { workerCount: 0, taskQueues: [] },
      [
        {
          kind: "scheduled",
          message: "The job is scheduled to start at 2026-11-22T11:00:00.000Z.",
          since: CREATED,
        },
      ],
    ],
    "that it waits for its next attempt": [
      { state: "scheduled", runAt: LATER, attempt: 1, error: { code: "Error", message: "no" } },
      {},
      [
        {
          kind: "retry_delayed",
          message: "Attempt 2 starts at 2026-11-22T11:00:00.000Z. The latest error was Error: no",
        },
      ],
    ],
  };
  for (const [what, [job, lane, expected]] of Object.entries(cases)) {
    it(`says ${what}`, () => {
      assert.deepEqual(
        waitReasonsOf({ ...queued, ...job }, { ...served, ...lane }, "default"),
        expected,
      );
    });
  }
});

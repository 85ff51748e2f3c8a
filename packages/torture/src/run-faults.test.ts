import assert from "node:assert/strict";
import { describe, it } from "node:test";

import type { JournalEntry } from "./journal.ts";
import {
  runFaults,
  type RecordedRun,
  type RecordedRuns,
  type RecordedStepJob,
} from "./run-faults.ts";

/** Runs of two steps, one after another, with one key. */
function tables(...ids: readonly string[]): RecordedRuns {
  const runs = ids.map((id): RecordedRun => {
    return {
      id,
      workflow: "torture-limited",
      outcome: "succeeded",
      parentId: undefined,
      limitKey: "key",
    };
  });
  const jobs = ids.flatMap((id) => ["first", "second"].map((step) => job(id, step)));
  return { runs, jobs, live: [], timerCount: 0 };
}

function job(runId: string, step: string): RecordedStepJob {
  return { id: `${runId}-${step}`, runId, step, place: step };
}

/** What a handler wrote. */
function worked(jobId: string, beganMs: number, returnedMs: number): readonly JournalEntry[] {
  const entry = { jobId, pid: 1, attempt: 1 };
  return [
    { ...entry, kind: "started", atMs: beganMs },
    { ...entry, kind: "returned", atMs: returnedMs },
  ];
}

const GOOD = [...worked("a-first", 1, 2), ...worked("a-second", 2, 3)];

describe("the judge of runs", () => {
  it("finds nothing where nothing is wrong", () => {
    assert.deepEqual(runFaults(tables("a"), ["a"], GOOD), []);
  });

  it("finds runs that are lost, stuck, or have two ends", () => {
    const { runs, jobs } = tables("a");
    const wrong = { runs: [...runs, ...runs], jobs, live: ["chain b"], timerCount: 0 };
    const faults = runFaults(wrong, ["a", "c"], GOOD);
    assert.deepEqual(faults.slice(0, 3), ["stuck: chain b", "run c is lost", "run a has 2 ends"]);
  });

  it("finds steps that ran twice, not at all, or too early", () => {
    const { jobs, ...others } = tables("a");
    const twice = { ...others, jobs: [...jobs, { ...job("a", "first"), id: "again" }] };
    assert.deepEqual(runFaults(twice, [], [...GOOD, ...worked("again", 1, 2)]), [
      "torture-limited a: 2 jobs of first",
      "torture-limited a: step first ran 2 times",
    ]);
    const without = { ...others, jobs: jobs.slice(0, 1) };
    assert.deepEqual(runFaults(without, [], GOOD), ["torture-limited a: 0 jobs of second"]);
    const early = [...worked("a-first", 1, 5), ...worked("a-second", 2, 6)];
    assert.deepEqual(runFaults(tables("a"), [], early), [
      "torture-limited a: second began 3 ms before the end of first",
    ]);
  });

  it("finds more runs with one key than its limit allows", () => {
    const ids = ["a", "b", "c"];
    const journal = ids.flatMap((id) => [
      ...worked(`${id}-first`, 1, 2),
      ...worked(`${id}-second`, 2, 3),
    ]);
    assert.deepEqual(runFaults(tables(...ids), [], journal), [
      "3 runs with the key key ran at the same time",
    ]);
  });
});

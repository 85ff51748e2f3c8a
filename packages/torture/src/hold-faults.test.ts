import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { handlerTimes, withoutAbsentTime } from "./handler-times.ts";
import { limitFaults, pauseFaults } from "./hold-faults.ts";
import type { EntryKind, JournalEntry } from "./journal.ts";

const LEASE_MS = 7_000;

function entry(jobId: string, kind: EntryKind, atMs: number): JournalEntry {
  return { jobId, kind, atMs, pid: 1, attempt: 1 };
}

/** A handler that ran from one second to another. */
function ran(jobId: string, fromS: number, toS: number): readonly JournalEntry[] {
  return [entry(jobId, "started", fromS * 1_000), entry(jobId, "returned", toS * 1_000)];
}

describe("limitFaults", () => {
  const keys = new Map(["a", "b", "c"].map((jobId) => [jobId, "key"]));

  it("finds nothing when one job begins as another ends", () => {
    const times = handlerTimes([...ran("a", 1, 3), ...ran("b", 1, 2), ...ran("c", 2, 4)]);
    assert.deepEqual(limitFaults(times, keys, 2), []);
  });

  it("finds more jobs at the same time than there are permits", () => {
    const times = handlerTimes([...ran("a", 1, 3), ...ran("b", 1, 3), ...ran("c", 2, 4)]);
    assert.deepEqual(limitFaults(times, keys, 2), [
      "3 jobs with the limit key ran at 2000: a, b, c",
    ]);
  });

  it("counts a handler only until its worker was halted for longer than its lease", () => {
    const journal = [...ran("a", 1, 20), ...ran("b", 1, 20), ...ran("c", 15, 16)];
    const halts = [{ kind: "halted", pid: 1, fromMs: 2_000, toMs: 12_000 }] as const;
    const times = handlerTimes(withoutAbsentTime(journal, halts, LEASE_MS));
    assert.deepEqual(limitFaults(times, keys, 2), []);
  });
});

describe("pauseFaults", () => {
  const pause = { pausedAt: new Date(5_000), fromMs: 5_000, toMs: 9_000 };
  const times = handlerTimes(ran("a", 6, 7));

  it("finds a job that was given out and began while its queue was paused", () => {
    const given = [{ jobId: "a", attempt: 1, leasedAt: new Date(5_500) }];
    assert.deepEqual(pauseFaults(times, given, [pause]), [
      "job a began 1000 ms after its queue was paused",
    ]);
  });

  it("leaves a job alone that was given out before", () => {
    const given = [{ jobId: "a", attempt: 1, leasedAt: new Date(4_900) }];
    assert.deepEqual(pauseFaults(times, given, [pause]), []);
  });
});

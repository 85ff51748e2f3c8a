import assert from "node:assert/strict";
import { describe, it } from "node:test";

import type { EntryKind, JournalEntry } from "../journal.ts";
import { withoutAnyServer, type WorkerOutage } from "./outages.ts";
import { findRepeats, repeatFaults, withoutRetriedSteps } from "./repeats.ts";

const PID = 100;
const LEASE_MS = 7_000;

/** The first attempt starts at 20 s, and the second at 30 s in another worker. */
function aJournal(end?: readonly [EntryKind, number]): readonly JournalEntry[] {
  const first = { jobId: "j", attempt: 1, pid: PID };
  return [
    { ...first, kind: "started", atMs: 20_000 },
    ...(end === undefined ? [] : [{ ...first, kind: end[0], atMs: end[1] }]),
    { jobId: "j", attempt: 2, pid: PID + 1, kind: "started", atMs: 30_000 },
  ];
}

function anOutage(kind: WorkerOutage["kind"], fields: Partial<WorkerOutage> = {}): WorkerOutage {
  return { kind, pid: PID, fromMs: 22_000, toMs: 24_000, ...fields };
}

describe("findRepeats", () => {
  const HEALTHY = "a healthy worker keeps its job";
  const BESIDE = "no retry starts beside a running handler";
  const aborted = aJournal(["aborted", 25_000]);
  const late = aJournal(["returned", 35_000]);
  const cutOff: WorkerOutage = { kind: "cut off", fromMs: 22_000, toMs: 31_000 };
  const cases: readonly (readonly [string, readonly JournalEntry[], WorkerOutage[], string[]])[] = [
    ["accepts the retry of a handler that threw", aJournal(["threw", 21_000]), [], []],
    ["reports an aborted handler of a healthy worker", aborted, [], [HEALTHY]],
    ["reports a result that did not count", aJournal(["returned", 25_000]), [], [HEALTHY]],
    ["reports a retry beside a handler that ends later", late, [], [HEALTHY, BESIDE]],
    ["reports a retry beside a handler that never ends", aJournal(), [], [HEALTHY, BESIDE]],
    [
      "reports a retry beside the handler of a stopping worker",
      late,
      [anOutage("stopped")],
      [BESIDE],
    ],
    ["accepts a repeat after a kill", aJournal(), [anOutage("killed")], []],
    ["accepts a repeat after a stop", aJournal(), [anOutage("stopped")], []],
    ["accepts a retry beside a halted handler", late, [anOutage("halted")], []],
    ["accepts a retry while no server could be reached", late, [cutOff], []],
    ["ignores the outage of another worker", aborted, [anOutage("killed", { pid: 7 })], [HEALTHY]],
    [
      "ignores an outage long before",
      aborted,
      [anOutage("halted", { fromMs: 0, toMs: 9_000 })],
      [HEALTHY],
    ],
    [
      "ignores an outage afterwards",
      aborted,
      [anOutage("killed", { fromMs: 31_000, toMs: 32_000 })],
      [HEALTHY],
    ],
  ];

  for (const [name, journal, outages, expected] of cases) {
    it(name, () => {
      const faults = repeatFaults(findRepeats(journal, outages, LEASE_MS));

      assert.deepEqual(
        faults.map((fault) => fault.split(":")[0]),
        expected,
      );
    });
  }
});

describe("withoutRetriedSteps", () => {
  const repeats = findRepeats(aJournal(["aborted", 25_000]), [], LEASE_MS);
  const second = { jobId: "j", attempt: 2, outcome: "succeeded" };

  for (const outcome of ["cancelled", "succeeded"]) {
    it(`accepts an operator's retry of a step whose attempt is recorded as ${outcome}`, () => {
      const recorded = [{ jobId: "j", attempt: 1, outcome }, second];

      assert.deepEqual(withoutRetriedSteps(repeats, recorded), []);
    });
  }

  for (const outcome of ["lost", "retry", undefined]) {
    it(`reports a step that ran again after the outcome ${outcome}`, () => {
      const recorded = [{ jobId: "j", attempt: 1, outcome }, second];

      assert.equal(repeatFaults(withoutRetriedSteps(repeats, recorded)).length, 1);
    });
  }
});

describe("withoutAnyServer", () => {
  it("finds only the time in which the outages of all servers overlap", () => {
    const outages = [
      { server: 0, kind: "killed", fromMs: 0, toMs: 10 },
      { server: 0, kind: "cut off", fromMs: 2, toMs: 6 },
      { server: 1, kind: "halted", fromMs: 5, toMs: 20 },
    ] as const;

    assert.deepEqual(withoutAnyServer(outages, 2), [{ kind: "cut off", fromMs: 5, toMs: 10 }]);
    assert.deepEqual(withoutAnyServer(outages, 3), []);
  });
});

import assert from "node:assert/strict";
import { describe, it } from "node:test";

import type { AttemptOutcome } from "@baton/sdk";

import type { Check, Law } from "./check.ts";
import { judgePosted, judgeRuns, type Posted, type RunHistory } from "./judge-events.ts";
import { judgeJobs, type EndedJob } from "./judge-jobs.ts";
import { AUDIT_TASK, FEED, NOTES, type Shape } from "./plan.ts";
import type { Act, Call, Command, Fact, TracedItem } from "./trace.ts";

const ORDERED: Shape = { name: "t", orderedBy: ["key"] };
const BATCH: Shape = { name: "t", orderedBy: [], batchBy: "key" };

/** Two histories that differ in one thing. */
function rejects(law: Law, what: string, judge: (isBad: boolean) => Iterable<Check>): void {
  const broken = (isBad: boolean) => [...judge(isBad)].filter(({ violation }) => violation);
  it(`${law}: ${what}`, () => {
    assert.deepEqual(broken(false), []);
    assert.ok(broken(true).some((one) => one.law === law));
  });
}

function job(id: string, outcomes: AttemptOutcome[] = ["succeeded"]): EndedJob {
  const act: Act = outcomes.includes("failed") ? "fatal" : "succeed";
  return {
    id,
    input: { scenario: "s", key: "k", otherKey: id, act, durationMs: 0 },
    state: outcomes.at(-1) === "failed" ? "dead" : "succeeded",
    result: `${id}/${outcomes.length}`,
    attempts: outcomes.map((outcome, index) => ({ attempt: index + 1, outcome })),
  };
}

/** @param id such as "a1 b2": the first attempt of job a, and the second of b */
function call(id: string, item: Partial<TracedItem> = {}, more: Partial<Call> = {}): [Call, Fact] {
  const items = id.split(" ").map((fence): TracedItem => {
    const jobId = fence.charAt(0);
    const usual = { failureCount: 0, idempotencyKey: jobId, batchKey: "k" };
    return { jobId, attempt: Number(fence.charAt(1)), act: "succeed", ...usual, ...item };
  });
  return [
    { kind: "call", id, items, ...more },
    { kind: "return", id },
  ];
}

const command = (kind: Command["kind"]): Fact[] => [{ kind, jobId: "a", attempt: 1 }];
const swap = (isSwapped: boolean, one: Fact[], other: Fact[]) =>
  isSwapped ? [...other, ...one] : [...one, ...other];
const overlap = (isOverlapping: boolean, calls: [Call, Fact][]) =>
  isOverlapping ? [...calls.map(([start]) => start), ...calls.map(([, end]) => end)] : calls.flat();
const jobs = (ids: string) => ids.split(" ").map((id) => job(id));
const judged = (shape: Shape, ended: EndedJob[], ...facts: Fact[][]) =>
  judgeJobs({ shape, jobs: ended, facts: facts.flat() });

describe("the judges of ordered jobs reject", () => {
  const death = call("a1", { act: "fatal" });
  const redriven = [job("a", ["failed", "succeeded"]), job("b")];

  rejects("ordering 1", "two jobs at once", (isBad) =>
    judged(ORDERED, jobs("a b"), overlap(isBad, [call("a1"), call("b1")])),
  );
  rejects("ordering 1", "a late attempt, unless it was lost", (isBad) => {
    const ended = [job("a", [isBad ? "retry" : "lost", "succeeded"]), job("b")];
    return judged(ORDERED, ended, call("a2"), call("b1"), call("a1", { act: "fail" }));
  });
  rejects("ordering 2", "another order than that of the submits", (isBad) =>
    judged(ORDERED, jobs("a b"), swap(isBad, call("a1"), call("b1"))),
  );
  rejects("ordering 3", "a start before the skip", (isBad) => {
    const ended = [job("a", ["failed"]), job("b")];
    return judged(ORDERED, ended, death, swap(isBad, command("skip"), call("b1")));
  });
  rejects("ordering 3", "a redriven job that loses its place", (isBad) =>
    judged(ORDERED, redriven, death, command("redrive"), swap(isBad, call("a2"), call("b1"))),
  );
  rejects("ordering 2", "a skipped job that gets its place back", (isBad) => {
    const rest = swap(isBad, call("b1"), call("a2"));
    return judged(ORDERED, redriven, death, command("skip"), command("requeue"), rest);
  });
});

describe("the judges of batches reject", () => {
  const halved = ["a", "b"].map((id) => job(id, ["retry", "succeeded"]));
  const thrown = call("a1 b1", { act: "throw" });

  rejects("batches 1", "the result of another item", (isBad) =>
    judged(BATCH, [{ ...job("a"), result: isBad ? "b/1" : "a/1" }, job("b")], call("a1 b1")),
  );
  rejects("batches 1", "a shared idempotency key", (isBad) =>
    judged(BATCH, jobs("a b"), call("a1 b1", isBad ? { idempotencyKey: "a" } : {})),
  );
  rejects("batches 3", "too many items", (isBad) => {
    const calls = isBad ? [call("a1 b1 c1 d1 e1")] : [call("a1 b1 c1 d1"), call("e1")];
    return judged(BATCH, jobs("a b c d e"), ...calls);
  });
  rejects("batches 3", "mixed keys", (isBad) => {
    const items = [...call("a1")[0].items, ...call("b1", { batchKey: "other" })[0].items];
    return judged(BATCH, jobs("a b"), call("a1 b1", {}, isBad ? { items } : {}));
  });
  rejects("batches 4", "a batch that is not halved", (isBad) =>
    judged(BATCH, halved, thrown, isBad ? call("a2 b2") : [...call("a2"), ...call("b2")]),
  );
  rejects("batches 4", "a throw that counts for an item", (isBad) =>
    judged(BATCH, halved, thrown, call("a2"), call("b2", { failureCount: isBad ? 1 : 0 })),
  );
  rejects("batches 5", "a cancel of another item", (isBad) =>
    judged(BATCH, [{ ...job(isBad ? "b" : "a", []), state: "cancelled" }], command("cancel")),
  );
  rejects("batches 6", "success without an outcome", (isBad) =>
    judged(BATCH, jobs("a"), call("a1", isBad ? { act: "omit" } : {})),
  );
  rejects("batches 7", "more calls than slots", (isBad) => {
    const calls = ["a1", "b1", "c1"].map((id) => call(id, {}, { worker: "w" }));
    return judged(BATCH, jobs("a b c"), overlap(isBad, calls));
  });
  for (const counts of ["items", "batches"] as const) {
    rejects("batches 8", `too many ${counts} at once`, (isBad) => {
      const shape = { ...BATCH, limit: { counts, count: counts === "items" ? 2 : 1 } };
      return judged(shape, jobs("a b c"), overlap(isBad, [call("a1 b1"), call("c1")]));
    });
  }
  rejects("batches 9", "a wrong outcome on a worker without batches", (isBad) =>
    judged(BATCH, jobs("a"), call("a1", isBad ? { act: "fail" } : {}, { isOld: true })),
  );
});

describe("the judges of app events reject", () => {
  const deliveries = [FEED.name, AUDIT_TASK].map((task) => ({ task, state: "delivered" }));
  const posted = { id: "e", total: 1, subscriberCount: 2, quarantinedCount: 0, deliveries };
  const badEvents: [Law, string, Partial<Posted>][] = [
    ["app-events 1", "a missing delivery", { deliveries: deliveries.slice(1) }],
    ["app-events 1", "an ignored filter", { total: 0 }],
    ["app-events 3", "a failed filter without quarantine", { total: "missing" }],
    ["app-events 9", "a wrong count", { subscriberCount: 0 }],
  ];
  for (const [law, what, change] of badEvents)
    rejects(law, what, (isBad) => judgePosted({ ...posted, ...(isBad && change) }));

  const last = { id: "b", eventId: "e2", state: "succeeded", output: NOTES, unresolvedCount: 0 };
  const first = { ...last, id: "a", eventId: "e1", state: "cancelled", error: { message: "e2" } };
  const facts: Fact[] = [
    { kind: "reserve", id: "a" },
    { kind: "reserve", id: "b" },
    { kind: "release", id: "a" },
  ];
  const good: RunHistory = { start: "sequence", runs: [first, last], closedBy: undefined, facts };
  const badRuns: [Law, string, Partial<RunHistory>][] = [
    ["app-events 3", "a surplus run", { facts: [...facts, { kind: "reserve", id: "c" }] }],
    ["app-events 4", "swapped signals", { runs: [first, { ...last, output: [2, 1, 3] }] }],
    ["app-events 5", "a missed cancel", { start: "call", closedBy: "e3" }],
    ["app-events 6", "a start that overtakes its cancel", { start: "quarantine", closedBy: "e3" }],
    ["app-events 7", "an earlier winner", { runs: [last, first] }],
    ["app-events 7", "two winners", { start: "race", runs: [{ ...last, id: "a" }, last] }],
    ["app-events 8", "a missing compensation", { facts: facts.slice(0, 2) }],
    ["app-events 8", "a missing reason", { runs: [{ ...first, error: undefined }, last] }],
  ];
  for (const [law, what, change] of badRuns)
    rejects(law, what, (isBad) => judgeRuns({ ...good, ...(isBad && change) }));

  rejects("app-events 4", "jobs in another order than their events", (isBad) =>
    judged(FEED, jobs("a b"), swap(isBad, call("a1"), call("b1"))),
  );
});

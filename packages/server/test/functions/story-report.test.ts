import assert from "node:assert/strict";
import { it } from "node:test";

import { storyReport } from "./story-report.ts";

it("a failing story prints the broken law, the fault and the program first", () => {
  const pay = {
    kind: "pay",
    id: "s2",
    name: "s2",
    via: "step",
    undo: "result",
    fault: "lost",
  } as const;

  const report = storyReport({
    plan: {
      generations: [[{ kind: "catch", id: "s1", body: [pay] }]],
    },
    edits: [],
    faults: ["effect not accounted for: s2 under k"],
    events: ["kill", "succeeded"],
    entries: [{ kind: "charge", id: "s2", key: "k", scope: "run 1", isUndoable: true }],
  });

  assert.equal(
    report,
    `Broken law:
  Every effect is kept, undone, or listed as unresolved (law 7).
Fault:
  effect not accounted for: s2 under k
Program:
  durable({ async run(input, ctx) {
    try {
      await ctx.step("s2", charge, { compensate: refund }); // the bank books the charge, and its response is lost
    } catch {}
  } });
Commands, incidents and ends:
  kill, succeeded
The bank's books:
  charge s2 under k`,
  );
});

/** The laws of tree-books.ts, over generated trees of runs and their repairs. See "Judge of repairs" in test/README.md. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import * as fc from "fast-check";

import { SEED, sized } from "../../packages/server/test/seed.ts";
import { named, type Branch, type Leaf, type Node, type Refund } from "./tree-plan.ts";
import { PLAIN, stories, TreeJudge, type Move, type Story } from "./tree-story.ts";

const CASES = Number(process.env["BATON_TEST_CASES"] || sized({ usual: 36, full: 600 }));
const SERIES_COUNT = 6;

/** The seed does not fix the order of parallel jobs, so only the long run has them. */
const MAY_BE_PARALLEL = sized({ usual: 0, full: 1 }) === 1;

const leaf = (kind: Leaf["kind"], isEach = false): Leaf => ({ kind, isEach, name: "" });
const [job, once, undone] = [leaf("job"), leaf("once"), leaf("undone")];
const branch = (kind: Branch["kind"], body: Node[], more: Partial<Branch> = {}): Branch => ({
  ...{ kind, body, name: "", refund: undefined, returns: false, continues: false },
  ...{ isOptional: false, isParallel: false, ...more },
});
const refund = (at: Refund["at"], releases: Refund["releases"] = "all") => ({
  refund: { at, releases },
});
const move = (does: Move["does"], habits: Partial<Move> = {}): Move => ({
  ...PLAIN,
  ...habits,
  does,
});
/** Counts the resources from the last. */
const refused = (at: number) => ({ at, fault: "refused" }) as const;
const lost = (at: number) => ({ at, fault: "lost" }) as const;
const declined = (at: number) => ({ at, fault: "declined" }) as const;

type Example = Partial<Story> & Pick<Story, "root">;

const ofBothKinds = (kind: "graph" | "function"): Record<string, Example> => ({
  [`the rerun of a ${kind}'s step whose result has led to a refund`]: {
    root: branch(kind, [job, job, job], { ...refund("result"), returns: true }),
    outages: [declined(1)],
  },
  [`a ${kind} that fails again after a refund that stands`]: {
    root: branch(kind, [job, job], refund("catch")),
    outages: [refused(0), refused(0)],
  },
  [`a ${kind} whose job has refunded in its failure hook`]: {
    root: branch(kind, [job, job], refund("hook")),
  },
  [`a ${kind}'s refund by hand before a dismissal`]: {
    root: branch(kind, [undone, job]),
    isUndoDown: true,
    moves: [move("dismiss")],
  },
  [`a ${kind}'s refund by hand before a retry`]: {
    root: branch(kind, [once, job]),
    outages: [lost(0)],
    moves: [move("refund by hand")],
  },
});

/** Stories that every run should have, and those that have once found a fault. */
const EXAMPLES: Record<string, Example> = {
  ...ofBothKinds("graph"),
  ...ofBothKinds("function"),
  "a refund after continueAsNew": {
    root: branch("function", [job, job], { ...refund("catch"), continues: true }),
  },
  "a child that refunds in a catch, and returns": {
    root: branch("graph", [job, branch("function", [job], { ...refund("catch"), returns: true })]),
  },
  "the rerun of a child that has continued as new": {
    root: branch("graph", [branch("function", [job, job], { continues: true, returns: true })]),
  },
  "a loop that starts again under new keys, with a child's effect in its last iteration": {
    root: branch("graph", [branch("loop", [undone, branch("graphs", [job])])]),
    outages: [lost(0)],
  },
  "a function's child that fails after continueAsNew": {
    root: branch(
      "function",
      [branch("function", [job, job], { continues: true })],
      refund("catch"),
    ),
  },
  "a skip in the second iteration of a loop that starts again": {
    root: branch("graph", [branch("loop", [job], refund("hook"))]),
    moves: [move("skip")],
  },
  "a child whose own child has finished its compensations late": {
    root: branch("function", [branch("graph", [undone, branch("graph", [undone, job])])]),
    isUndoDown: true,
  },
  "an item that has refunded the work of its owner": {
    root: branch("graph", [job, branch("items", [job], refund("catch"))]),
    moves: [move("retry the child")],
  },
  "a finished inner loop that is not idempotent, in a loop that starts again": {
    root: branch("graph", [
      job,
      branch("loop", [branch("loop", [once]), branch("items", [undone, job])]),
    ]),
    outages: [refused(6)],
    moves: [move("retry the root", { forHeld: "again" })],
  },
  "the compensation of a loop's step that an operator has confirmed": {
    root: branch("graph", [branch("loop", [undone])]),
    outages: [lost(1), refused(0)],
    moves: [move("skip")],
  },
  "a refund in the second iteration of a loop that starts again": {
    root: branch("graph", [branch("loop", [job, job, undone], refund("catch", "own"))]),
    outages: [refused(1)],
  },
};

describe(
  "the repairs of trees of runs",
  { concurrency: SERIES_COUNT, timeout: 300_000 + 3_000 * CASES },
  () => {
    const judge = new TreeJudge();
    const keepsLaws = async (story: Story) => {
      const { faults, report } = await judge.play(story);
      assert.deepEqual(faults, [], report);
    };

    for (const [what, { root, ...given }] of Object.entries(EXAMPLES))
      it(`keep the laws for ${what}`, () =>
        keepsLaws({
          root: named(root, "n"),
          outages: [refused(0)],
          isUndoDown: false,
          moves: [],
          ...given,
        }));

    // A story mostly waits for the server, so several series of stories run at the same time.
    for (let series = 1; series <= SERIES_COUNT; series += 1)
      it(`neither lose nor repeat an effect when the operator answers truthfully (${series})`, () =>
        fc.assert(fc.property(stories(MAY_BE_PARALLEL), keepsLaws), {
          seed: SEED * SERIES_COUNT + series,
          numRuns: Math.ceil(CASES / SERIES_COUNT),
          noDefaultPlugins: true,
          // Each attempt at a smaller story takes seconds.
          plugins: [
            fc.interruptAfterTimeLimit(200_000 + 3_000 * CASES, { failOnInterrupt: true }),
            fc.defaultReporter({ includeErrorInReport: true }),
          ],
        }));
  },
);

/** The laws of tree-books.ts, over generated trees of runs and their repairs. See "Judge of repairs" in test/README.md. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import fc from "fast-check";

import { SEED, sized } from "../../packages/server/test/seed.ts";
import { named, type Branch, type Leaf, type Node, type Reaction } from "./tree-plan.ts";
import { stories, TreeJudge, type Story } from "./tree-story.ts";

const CASES = Number(process.env["BATON_TEST_CASES"] || sized({ usual: 30, full: 600 }));

/** The seed does not fix the order of parallel jobs, so only the long run has them. */
const MAY_BE_PARALLEL = sized({ usual: 0, full: 1 }) === 1;

const leaf = (kind: Leaf["kind"], isEach = false): Leaf => ({ kind, isEach, name: "" });
const [job, once, undone] = [leaf("job"), leaf("once"), leaf("undone")];
const branch = (kind: Branch["kind"], body: Node[], does?: Reaction["does"]): Branch => ({
  ...{ kind, body, name: "", isOptional: false, isParallel: false },
  reaction: does && { does, isFinally: false },
});
const optional = (node: Branch): Branch => ({ ...node, isOptional: true });
/** Counts the resources from the last. */
const refused = (at: number) => ({ at, fault: "refused" }) as const;
const lost = (at: number) => ({ at, fault: "lost" }) as const;

/** Trees that the generator rarely makes. With `isGivenUp`, Baton must refuse, and leave the work to a new run. */
const EXAMPLES: Record<string, Partial<Story> & Pick<Story, "root"> & { isGivenUp?: true }> = {
  "an each of a child graph whose item has refunded": {
    root: branch("graph", [branch("graph", [job, branch("items", [job], "rollback")])]),
  },
  "an undone each with a job in doubt, below a function that has refunded": {
    root: branch("function", [branch("graph", [leaf("undone", true)])], "rollback"),
    outages: [lost(0)],
  },
  "an item in doubt of an undone each, whose owner has refunded": {
    root: branch("graph", [branch("items", [undone])], "rollback"),
    outages: [lost(0)],
  },
  "an item that has refunded the item before it": {
    root: branch("graph", [branch("items", [job], "rollback")]),
    first: "retry the item",
  },
  "a refund in the second iteration of a loop that starts again": {
    root: branch("graph", [branch("loop", [job, job, undone], "refund")]),
    outages: [refused(1)],
  },
  "a refund inside the step that is rerun": {
    root: branch("graph", [job, branch("group", [job], "rollback")]),
    first: "rerun the step",
  },
  "a charge that was answered as happened, and is refunded later": {
    root: branch("graph", [once, branch("graph", [job], "rollback")]),
    outages: [lost(1), refused(0)],
  },
  "a charge that was answered as happened, in a child that begins again": {
    root: branch("graph", [undone, branch("graph", [once, job])]),
    outages: [lost(1), refused(0)],
  },
  "a loop that has succeeded, and whose steps were partly undone": {
    root: branch("graph", [branch("loop", [undone, job]), job]),
  },
  "an optional child with a job in doubt, whose parent has refunded": {
    root: branch("graph", [job, optional(branch("function", [job, job])), job], "rollback"),
    outages: [lost(2), refused(0)],
  },
  "the redrive of a job in a group, after a refund behind that group": {
    root: branch("graph", [job, branch("group", [job])], "refund"),
    first: "redrive the job",
  },
  "a refunded job in doubt, whose earlier iteration was undone": {
    root: branch("graph", [branch("loop", [job, undone], "refund")]),
    outages: [lost(0)],
  },
  "an each behind an optional group that has sent an alert": {
    root: branch("graph", [
      optional(branch("group", [undone, job], "alert")),
      branch("items", [job]),
    ]),
    outages: [refused(2), refused(0)],
  },
  "a child's job in doubt, answered with a repair count": {
    root: branch("graph", [branch("graph", [once])]),
    outages: [lost(0)],
    usesCount: true,
  },
  "a refunded each that is not idempotent, and has a job in doubt": {
    root: branch("graph", [leaf("once", true)], "refund"),
    outages: [lost(0)],
  },
  ...Object.fromEntries(
    (["loop", "items", "graphs"] as const).map((kind) => [
      `a step of the kind ${kind} that cannot start again, because it has a job that is not idempotent`,
      { root: branch("graph", [undone, branch(kind, [once])]), isGivenUp: true },
    ]),
  ),
  "an optional loop that has ended after an alert": {
    root: branch("graph", [undone, optional(branch("loop", [job, job], "alert")), job]),
    outages: [refused(1), refused(0)],
  },
  "an optional loop that has refunded all its work": {
    root: branch("graph", [undone, optional(branch("loop", [job, job], "rollback")), job]),
    outages: [refused(1), refused(0)],
  },
  "an optional loop that has refunded one of its iterations": {
    root: branch("graph", [undone, optional(branch("loop", [job, job], "refund")), job]),
    outages: [refused(1), refused(0)],
    isGivenUp: true,
  },
  "a failed loop whose earlier iteration has refunded": {
    root: branch("graph", [
      undone,
      branch("loop", [optional(branch("group", [job, job], "refund")), job]),
    ]),
    outages: [refused(4), refused(0)],
    isGivenUp: true,
  },
  ...Object.fromEntries(
    (["group", "graph"] as const).map((kind) => [
      `an item that has succeeded after a refund in an optional ${kind}, and begins again`,
      {
        root: branch("graph", [
          undone,
          branch("items", [optional(branch(kind, [job, job], "refund")), job]),
        ]),
        outages: [refused(4), refused(0)],
        isGivenUp: true,
      },
    ]),
  ),
  "an optional function whose work a later child has rolled back": {
    root: branch("graph", [
      job,
      optional(branch("function", [job, job])),
      branch("graph", [job], "rollback"),
    ]),
    outages: [refused(1), refused(0)],
  },
  "a child that would refuse the retry of its parent": {
    root: branch("graph", [undone, branch("graph", [leaf("once", true)])]),
    outages: [lost(0)],
    isGivenUp: true,
  },
};

describe(
  "the repairs of trees of runs",
  { concurrency: 4, timeout: 300_000 + 2_000 * CASES },
  () => {
    const judge = new TreeJudge();

    for (const [what, { root, isGivenUp = false, ...given }] of Object.entries(EXAMPLES))
      it(`keep the laws for ${what}`, async () => {
        const story = { outages: [refused(0)], usesPattern: false, usesCount: false, ...given };

        const { faults, isRepaired, report } = await judge.play({
          ...{ first: "retry the root", root: named(root, "n") },
          ...story,
        });

        assert.deepEqual([faults, isRepaired], [[], !isGivenUp], report);
      });

    it("neither lose nor repeat an effect when the operator answers truthfully", async () => {
      let repairedCount = 0;

      const keepsLaws = fc.asyncProperty(stories(MAY_BE_PARALLEL), async (story) => {
        const { faults, isRepaired, report } = await judge.play(story);
        assert.deepEqual(faults, [], report);
        if (isRepaired) repairedCount += 1;
      });
      await fc.assert(keepsLaws, { seed: SEED, numRuns: CASES, includeErrorInReport: true });

      assert.ok(repairedCount > CASES / 4, `only ${repairedCount} trees were repaired`);
    });
  },
);

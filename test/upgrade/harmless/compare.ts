/** Runs the harmless programs of a release on that release and on today's code. See "Harmless programs" in test/README.md. */
import assert from "node:assert/strict";
import { before, describe, it, type TestContext } from "node:test";

import { suiteCleanup } from "../../../packages/server/test/suite.ts";
import { missingHistory, type ReleaseCommit } from "../../../scripts/revisions.ts";
import { aStage, type Stage } from "../../stage.ts";
import { within } from "../../until.ts";
import { releaseTree, TODAY } from "../release-tree.ts";
import { WAIT_MS } from "../release.ts";
import { PROGRAMS } from "./catalogue.ts";
import { OPEN_BREAKS } from "./open-breaks.ts";
import { LACKS } from "./peers.ts";
import type { HarmlessProgram } from "./program.ts";
import { install, Site, type Installation } from "./site.ts";

const CONCURRENCY = 4;
/** Some programs start a broker and several servers. */
const PROGRAM_MS_MAX = 5 * WAIT_MS;

/** Declares a test for each wanted program. The programs share one server of the release, and one of today's code. */
export async function compareHarmless(
  commit: ReleaseCommit,
  isWanted: (program: HarmlessProgram) => boolean,
): Promise<void> {
  const programs = Object.entries(PROGRAMS[commit]).filter(([, program]) => isWanted(program));
  if (programs.length === 0) return;
  const skip = await missingHistory(TODAY, commit);
  const lacks = await Promise.all(programs.map(async ([, { needs }]) => needs && LACKS[needs]()));

  describe(`harmless programs of ${commit}`, { skip, concurrency: CONCURRENCY }, () => {
    const stage: Stage = {
      after: suiteCleanup().after,
      diagnostic: () => undefined,
      hasFailed: false,
    };
    let old: Installation | undefined;
    let today: Installation | undefined;
    before(async () => {
      const trees = [await releaseTree(commit), TODAY];
      [old, today] = await Promise.all(trees.map((tree) => install({ stage, commit, tree })));
    });

    for (const [index, [title, { run, outcome, isUnmixed }]] of programs.entries()) {
      const gives =
        (expected: unknown, tree: string, server: Installation) => async (t: TestContext) => {
          const site = await Site.open({ t, stage: aStage(t), commit, tree, server });
          assert.deepEqual(await within(PROGRAM_MS_MAX, "the program's end", run(site)), expected);
        };
      it(title, { skip: lacks[index] }, async (t) => {
        assert.ok(old && today);
        const open = OPEN_BREAKS[title];
        if (open !== undefined) t.diagnostic(`Open break: ${title}. ${open.obstacle}`);
        const onTodaysServer = open && open.by !== "SDK" ? open.outcome : outcome;
        const onTodaysCode = open && open.by !== "server alone" ? open.outcome : outcome;
        await t.test("on its release", gives(outcome, old.tree, old));
        if (!isUnmixed)
          await t.test("with its SDK on today's server", gives(onTodaysServer, old.tree, today));
        await t.test("on today's code", gives(onTodaysCode, TODAY, today));
      });
    }
  });
}

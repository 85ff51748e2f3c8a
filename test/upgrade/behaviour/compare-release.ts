/** Generated programs do on today's code what they did on each release. See "Behaviour of releases" in test/README.md. */
import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";

import * as today from "@baton/sdk";

import { anEmptyDatabaseConnection, databaseUrl } from "../../../packages/server/test/database.ts";
import { SEED, sized } from "../../../packages/server/test/seed.ts";
import { missingHistory, RELEASES, type ReleaseCommit } from "../../../scripts/revisions.ts";
import { aStage, type Stage } from "../../stage.ts";
import { Release, TODAY, type Server } from "../release.ts";
import { describeDifference, differencesOf, wrongResultOf } from "./corrections.ts";
import { observe, type Observation } from "./observe.ts";
import { beginStories, embed, type Endings } from "./play-stories.ts";
import { generatePrograms, type Features, type Program } from "./programs.ts";

const CASES = Number(process.env["BATON_TEST_CASES"] || sized({ usual: 150, full: 1_000 }));
const SHOWN_MAX = 20;
const ALL: Features = {
  kinds: ["function", "function", "function", "function", "graph", "graph", "job"],
  hasCompensations: true,
};
const FEATURES: Readonly<Record<ReleaseCommit, Features>> = {
  "3ad186d": { kinds: ["job"], hasCompensations: false },
  "7599a007": { kinds: ["graph", "job"], hasCompensations: false },
  "3ab34cf7": ALL,
  "90241035": ALL,
  "5405dd86": { ...ALL, hasDurable: true },
  "60945079": { ...ALL, hasDurable: true },
};

const originals = new Map<ReleaseCommit, readonly Observation[]>();
/** With no part of a release, equal programs need one execution. */
const todays = new Map<Features, readonly Observation[]>();

function programsOf(commit: ReleaseCommit): Program[] {
  return generatePrograms(SEED, CASES, FEATURES[commit]);
}

async function aServer(stage: Stage, release: Release, tree: string): Promise<Server> {
  const database = { DATABASE_URL: databaseUrl(await anEmptyDatabaseConnection(stage)) };
  const isFirst = tree.endsWith(RELEASES[0].commit);
  const settings = { ...database, ...(!isFirst && { BATON_METRICS_PORT: "off" }) };
  const server = await release.server(settings, tree);
  stage.after(() => server.stop());
  return server;
}

async function observeToday(stage: Stage, release: Release, commit: ReleaseCommit) {
  const known = todays.get(FEATURES[commit]);
  if (known !== undefined) return known;
  const { address } = await aServer(stage, release, TODAY);
  const observed = await observe(programsOf(commit), { address, sdks: [today, today] });
  todays.set(FEATURES[commit], observed);
  return observed;
}

function assertSame(t: TestContext, commit: ReleaseCommit, observed: readonly Observation[]) {
  const byCause = Map.groupBy(allDifferences(commit, observed), (one) =>
    wrongResultOf(commit, one),
  );
  for (const [cause, { length }] of byCause) t.diagnostic(`${length}: ${cause ?? "breaks"}`);
  const breaks = byCause.get(undefined) ?? [];
  assert.deepEqual(breaks.slice(0, SHOWN_MAX).map(describeDifference), []);
}

function allDifferences(commit: ReleaseCommit, observed: readonly Observation[]) {
  return programsOf(commit).flatMap((program, index) =>
    differencesOf(
      program,
      originals.get(commit)?.[index] ?? assert.fail(),
      observed[index] ?? assert.fail(),
    ),
  );
}

/** Declares the tests of one release. */
export async function compareRelease(commit: ReleaseCommit): Promise<void> {
  it(`programs of ${commit}`, { skip: await missingHistory(TODAY, commit) }, async (t) => {
    const release = await Release.build(aStage(t), commit);
    const { sdk, directory } = release;
    const programs = programsOf(commit);
    const { hasDurable } = FEATURES[commit];
    const begin = async (address: string, tree: string) =>
      hasDurable && beginStories(t, { address, tree });
    const play = async (address: string, tree: string) =>
      (await begin(address, tree))?.({ address, tree });
    let endings: Endings | undefined;
    await t.test("end on that release", async (own) => {
      const { address } = await aServer(aStage(own), release, directory);
      const observed = await observe(programs, { address, sdks: [sdk, sdk] });
      originals.set(commit, observed);
      endings = await play(address, directory);
      assert.deepEqual(
        programs.filter((_, index) => observed[index]?.state === "stuck"),
        [],
      );
    });
    await t.test("do the same with their SDK on today's server", async (own) => {
      const { address } = await aServer(aStage(own), release, TODAY);
      assertSame(own, commit, await observe(programs, { address, sdks: [sdk, sdk] }));
      assert.deepEqual(await play(address, directory), endings);
    });
    await t.test("do the same on today's SDK", async (own) => {
      assertSame(own, commit, await observeToday(aStage(own), release, commit));
    });
    if (hasDurable)
      await t.test("do the same on today's embedded server", async (own) => {
        const stage = aStage(own);
        const database = databaseUrl(await anEmptyDatabaseConnection(stage));
        const { address } = await embed(stage, TODAY, database);
        assert.deepEqual(await play(address, TODAY), endings);
      });
    await t.test("do the same when server and SDK are upgraded in mid-run", async (own) => {
      const server = await aServer(aStage(own), release, directory);
      const upgrade = () => server.replace(TODAY);
      const sdks = [sdk, today] as const;
      const finish = await begin(server.address, directory);
      assertSame(own, commit, await observe(programs, { address: server.address, sdks, upgrade }));
      assert.deepEqual(await finish?.({ address: server.address, tree: TODAY }), endings);
    });
  });
}

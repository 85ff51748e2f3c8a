/** An application with an embedded server is upgraded. Its open work has twins, which the release has finished. */
import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";

import { aPool } from "../../packages/server/test/a-pool.ts";
import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { LAST_RELEASE, missingHistory, type ReleaseCommit } from "../../scripts/revisions.ts";
import { aStage } from "../stage.ts";
import { beginStories, embed } from "./play-stories.ts";
import { releaseTree } from "./release-tree.ts";
import { TODAY, WAIT } from "./release.ts";

const ECHO = {
  name: "echo",
  steps: { said: { wait: { signal: "say" } } },
  output: ["${input}", "${said.output}"],
};

for (const commit of ["5405dd86", "60945079", "1a088bc9", LAST_RELEASE.commit] as const) {
  const skip = await missingHistory(TODAY, commit);
  it(`an upgrade of an embedded server from ${commit}`, { skip }, (t) => upgrade(t, commit));
}

async function upgrade(t: TestContext, commit: ReleaseCommit): Promise<void> {
  const stage = aStage(t);
  const tree = await releaseTree(commit);
  const connection = await anEmptyDatabaseConnection(stage);
  const old = await embed(stage, tree, databaseUrl(connection));
  const before = { address: old.address, tree };
  const tx = await aPool(stage, connection).connect();
  stage.after(() => tx.release());
  await old.workflows.put(ECHO);
  const begin = async (prefix: string) => {
    const finish = await beginStories(t, before, { prefix, caseCount: 2 });
    await tx.query("begin");
    const { id } = await old.runs.start("echo", "started", { tx, uniqueKey: prefix });
    await old.runs.send({ workflow: "echo", key: prefix }, { name: "say", payload: 1 }, { tx });
    return async ({ address, runs }: typeof old, own: string) => ({
      ...(await finish({ address, tree: own })),
      "outbox entries": (await runs.wait(id, WAIT)).output,
    });
  };
  const finishTwins = await begin("twin");
  await tx.query("commit");
  const expected = await finishTwins(old, tree);
  const finish = await begin("open");
  // A rolling deployment starts the new replica first. With one seat, that replica would forward to the old one.
  for (const serversMax of [2, 1]) {
    const beside = embed(stage, TODAY, databaseUrl(connection), serversMax);
    const message = /embeds Baton, stop all its replicas/;
    await assert.rejects(beside, { code: "schema_too_old", message });
  }
  await old.stop();
  await tx.query("commit");

  const today = await embed(stage, TODAY, databaseUrl(connection));
  const ends = new Map(Object.entries(await finish(today, TODAY)));

  assert.deepEqual(expected["outbox entries"], ["started", 1]);
  for (const [title, end] of Object.entries(expected))
    await t.test(`continues ${title}`, () => assert.deepEqual(ends.get(title), end));
}

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import path from "node:path";
import { it } from "node:test";
import { promisify } from "node:util";

import { anEmptyDatabaseConnection, databaseUrl } from "../../../packages/server/test/database.ts";
import { missingHistory } from "../../../scripts/revisions.ts";
import { lacksPython, pythonEnvironment } from "../../python-environment.ts";
import { aStage } from "../../stage.ts";
import { Release, TODAY, WAIT_MS } from "../release.ts";

const commit = "90241035";
const skip = lacksPython() || (await missingHistory(TODAY, commit));
const SIZE = 1_500_000;

it(`a Python program of ${commit}`, { skip }, async (t) => {
  const stage = aStage(t);
  const release = await Release.build(stage, commit);
  const database = databaseUrl(await anEmptyDatabaseConnection(stage));
  const server = await release.server({ DATABASE_URL: database, BATON_METRICS_PORT: "off" });
  /** @param tree has the SDK */
  const run = async (tree: string, ...args: readonly string[]): Promise<{ ids?: string[] }> => {
    const { stdout } = await promisify(execFile)(
      pythonEnvironment(),
      [path.join(import.meta.dirname, "program.py"), server.address, server.origin, ...args],
      { env: { PYTHONPATH: path.join(tree, "python/src") }, timeout: 2 * WAIT_MS },
    );
    return JSON.parse(stdout);
  };
  const leave = async (tree: string, name: string) => {
    const { ids, ...seen } = await run(tree, name);
    return async (next: string) => [seen, await run(next, name, JSON.stringify(ids))];
  };
  const old = release.directory;
  const expected = await (await leave(old, "unchanged"))(old);
  const [ownSdk, newSdk] = await Promise.all([leave(old, "own"), leave(old, "new")]);

  await server.replace(TODAY);

  await t.test("keeps its values, messages, streams and effects on that release", () => {
    assert.deepEqual(expected, [
      { effects: ["keep", "charge", "charge"] },
      {
        ...{ isWhole: true, chunks: ["before", "buffered"], state: 2, size: SIZE },
        ...{ replies: [1, 2].map((turn) => [turn, SIZE]), code: "CardError", effects: ["receipt"] },
        ends: [["charge"], []].map((unresolved) => ["failed", unresolved]),
      },
    ]);
  });
  for (const [what, finish] of Object.entries({
    "when the server is upgraded in mid-run": () => ownSdk(old),
    "when server and SDK are upgraded in mid-run": () => newSdk(TODAY),
    "with its SDK on today's server": async () => (await leave(old, "old"))(old),
    "on today's SDK": async () => (await leave(TODAY, "today"))(TODAY),
  }))
    await t.test(`does the same ${what}`, async () => assert.deepEqual(await finish(), expected));
});

/** Old programs give on today's server, with their own SDK and with today's, what they gave on their release. */
import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";

import * as today from "@baton/sdk";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { missingHistory } from "../../scripts/revisions.ts";
import { aStage, type Stage } from "../stage.ts";
import { Release, TODAY, WAIT, type Server } from "./release.ts";
import { PROGRAMS_OF_3AD186D, PROGRAMS_OF_7599A007, type Setting } from "./untidy-programs.ts";
import { eventually } from "./upgrade.ts";

const SETTINGS = { BATON_METRICS_PORT: "off", BATON_CHANNEL_ADDRESSES: "local" };
const POST = { method: "POST", headers: { "content-type": "application/json" }, body: "{}" };

for (const [commit, programs, settings] of [
  ["3ad186d", PROGRAMS_OF_3AD186D, {}],
  ["7599a007", PROGRAMS_OF_7599A007, SETTINGS],
] as const) {
  it(`the programs of ${commit}`, { skip: await missingHistory(TODAY, commit) }, async (t) => {
    const stage = aStage(t);
    const sides = await Promise.all(
      ["its release", "today's server", "today's server and SDK"].map(async (name, index) => {
        const release = await Release.build(stage, commit);
        const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
        const tree = index === 0 ? release.directory : TODAY;
        const server = await release.server({ DATABASE_URL, ...settings }, tree);
        const sdk = index === 2 ? today : release.sdk;
        return { name, release, ...settingOf(t, stage, sdk, server) };
      }),
    );

    for (const [title, { run, result, warning }] of Object.entries(programs)) {
      for (const { name, setting } of sides) {
        await t.test(`${title}, on ${name}`, async () =>
          assert.deepEqual(await run(setting), result),
        );
      }
      await t.test(`${title}, with one warning`, async () => {
        const { said, release } = sides[2] ?? assert.fail();
        const lines = () => [...said, ...release.logs().split("\n")];
        const count = () => lines().filter((line) => warning?.test(line) === true).length;
        await eventually("the warning", () => warning === undefined || count() > 0);
        assert.equal(count(), warning === undefined ? 0 : 1);
      });
    }
  });
}

function settingOf(t: TestContext, stage: Stage, sdk: typeof today, { address, origin }: Server) {
  const said: string[] = [];
  const note = (message: string): void => void said.push(message);
  const onWarning = ({ message }: Error): void => note(message);
  process.on("warning", onWarning);
  t.after(() => process.off("warning", onWarning));
  const logger = { debug: () => undefined, info: () => undefined, warn: note, error: note };
  const client = sdk.createClient({ address, ...WAIT });
  stage.after(() => client.close());
  const setting: Setting = {
    ...{ sdk, client, address },
    work: async (task, options) => {
      const worker = sdk.createWorker({ address, tasks: [task], logger, ...options });
      stage.after(() => worker.stop());
      await worker.start();
    },
    post: async (path, body) => {
      const response = await fetch(origin + path, { ...POST, body: JSON.stringify(body) });
      return { status: response.status, body: await response.json() };
    },
  };
  return { setting, said };
}

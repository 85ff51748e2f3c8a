/** Two installations of the release are upgraded one after the other, while shops in both languages deploy their code in the second. */
import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { LAST_RELEASE, missingHistory, type ReleaseCommit } from "../../scripts/revisions.ts";
import { lacksPython } from "../python-environment.ts";
import { aStage } from "../stage.ts";
import { beginRollout, type Language } from "./rollout.ts";
import { Release, TODAY } from "./release.ts";

const LANGUAGES: readonly Language[] = ["TypeScript", "Python"];

for (const commit of ["60945079", LAST_RELEASE.commit] as const) {
  const skip = lacksPython() || (await missingHistory(TODAY, commit));
  it(`two installations of ${commit}`, { skip }, (t) => upgrade(t, commit));
}

async function upgrade(t: TestContext, commit: ReleaseCommit): Promise<void> {
  const stage = aStage(t);
  const release = await Release.build(stage, commit);
  const old = release.directory;
  const homes = databaseUrl(await anEmptyDatabaseConnection(stage));
  const install = (name: string, database: string) =>
    release.server({
      DATABASE_URL: database,
      BATON_INSTALLATION: name,
      BATON_HOMES_DATABASE_URL: homes,
      BATON_METRICS_PORT: "off",
    });
  const east = await install("east", homes);
  const west = await install("west", databaseUrl(await anEmptyDatabaseConnection(stage)));
  const operator = release.client({ address: east.origin });
  const beginShop = async (name: string, language: Language, first: string) => {
    const namespace = `${name}-${language.toLowerCase()}`;
    await operator.homes.assign(namespace, "west");
    const finish = await beginRollout(stage, language, {
      url: west.origin,
      namespace,
      tree: first,
    });
    return async (tree: string) => {
      await finish(tree);
      const misrouted = release.client({ address: east.origin, namespace });
      await assert.rejects(misrouted.enqueue("report", {}), { code: "wrong_home" });
    };
  };
  /** @param trees have the SDKs of the first and the second half of the story */
  const play = async (name: string, trees: [string, string], between?: () => Promise<void>) => {
    const shops = await Promise.all(LANGUAGES.map((one) => beginShop(name, one, trees[0])));
    await between?.();
    await Promise.all(shops.map((finish) => finish(trees[1])));
  };

  await t.test("serve today's SDKs after an upgrade of the shops' home", () =>
    play("home", [old, TODAY], () => west.replace(TODAY)),
  );
  // The workers of 0.4 are refused from here on.
  const own = commit === LAST_RELEASE.commit ? old : TODAY;
  await t.test("serve the shops across an upgrade of the first installation", () =>
    play("first", [own, own], () => east.replace(TODAY)),
  );
}

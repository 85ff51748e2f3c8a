/** The data directory of each release's embedded PostgreSQL. Its files depend on the platform, so the releases are built. */
import assert from "node:assert/strict";
import path from "node:path";
import { it } from "node:test";

import * as today from "@baton/sdk";

import { isAtLeast, missingHistory, RELEASES } from "../../scripts/revisions.ts";
import { aStage } from "../stage.ts";
import { Release, TODAY, WAIT } from "./release.ts";
import { secretIn } from "./upgrade.ts";

for (const { commit } of RELEASES) {
  const skip = await missingHistory(TODAY, commit);

  it(`opens the data directory of ${commit}`, { skip }, async (t) => {
    const release = await Release.build(aStage(t), commit);
    const hasSecrets = isAtLeast(commit, "7599a007");
    const server = await release.server({
      BATON_DATA_DIRECTORY: path.join(release.folder, "data"),
      ...(hasSecrets && { BATON_METRICS_PORT: "off" }),
    });
    const { address } = server;
    const client = release.client({ address });
    await client.tasks.put({ name: "step" });
    // The key that encrypts this secret is a file in the data directory, so the upgrade must find that file too.
    if (hasSecrets) await client.secrets.set("word", "kept whole", { tasks: [] });
    const value = hasSecrets ? secretIn({ commit, release }, "word") : "kept whole";
    const { id } = await client.enqueue("step", { of: "embedded", value });

    await server.replace(TODAY);
    release.workerOf(TODAY, { BATON_ADDRESS: address });

    await release.client({ address }, today).job(id).result(WAIT);
    assert.deepEqual(release.calls().at(-1), { of: "embedded", value: "kept whole" });
  });
}

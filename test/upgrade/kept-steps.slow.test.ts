/** A server of 0.4 takes over a graph in which an operator has kept a step, while the step before it runs again. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { createClient, createWorker, Fatal, task } from "@baton/sdk";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { until } from "../../packages/server/test/until.ts";
import { missingHistory } from "../../scripts/revisions.ts";
import { aStage } from "../stage.ts";
import { Release, TODAY, WAIT } from "./release.ts";

describe("a rollback of servers to 0.4", { skip: await missingHistory(TODAY, "60945079") }, () => {
  const labelling = { task: "label", input: null };
  for (const [where, steps] of Object.entries({
    "": { label: { ...labelling, needs: ["charge"] } },
    " in a group": { pack: { steps: { label: labelling }, needs: ["charge"] } },
  }))
    it(`starts no step behind a kept one${where} early, and the run goes on by itself after the upgrade`, async (t) => {
      const stage = aStage(t);
      const release = await Release.build(stage, "60945079");
      const settings = {
        DATABASE_URL: databaseUrl(await anEmptyDatabaseConnection(stage)),
        BATON_METRICS_PORT: "off",
      };
      const server = await release.server(settings, TODAY);
      const client = createClient({ address: server.address, ...WAIT });
      stage.after(() => client.close());
      const { runs, queues } = client;
      const effects = new Array<string>();
      const act = (name: string, queue = "default") =>
        task({
          name,
          queue,
          run: (input: string | null) => {
            if (name === "ship" && !effects.includes("refund")) throw new Fatal("No carrier.");
            effects.push(input === null ? name : `${name} ${input}`);
            return `${name}-1`;
          },
        });
      const tasks = [act("charge", "bank"), act("label"), act("ship"), act("refund")];
      const worker = createWorker({ address: server.address, tasks });
      stage.after(() => worker.stop());
      await worker.start();
      await client.workflows.put({
        name: "order",
        steps: {
          charge: { task: "charge", input: null },
          ...steps,
          ship: { task: "ship", input: "${label.output}" },
          refund: { task: "refund", input: null, needs: ["ship"], when: "failed" },
        },
      });
      const { id } = await runs.start("order", null);
      await runs.wait(id);
      await queues.pause("bank");
      await runs.retry(id, {
        decisions: [
          { step: "charge", answer: "not_happened" },
          { step: "label", answer: "happened" },
          { step: "refund", answer: "again" },
        ],
      });
      const stepOf = async (name: string) =>
        (await runs.get(id)).steps.find((step) => step.name === name);
      const label = await stepOf("label");
      assert.deepEqual([label?.state, label?.error], ["succeeded", undefined]);

      await server.replace(release.directory);
      // A resume makes the old server look at every step of the run, so that server would start `ship` now if it could.
      await runs.resume(id);

      assert.equal((await stepOf("ship"))?.state, "pending");
      await queues.resume("bank");
      await until(async () => (await stepOf("charge"))?.state === "succeeded");
      assert.match((await stepOf("label"))?.error?.message ?? "", /Upgrade it/);
      await server.replace(TODAY);
      await until(async () => (await runs.get(id)).state !== "running");
      assert.equal((await runs.wait(id)).state, "succeeded");
      assert.deepEqual(effects, ["charge", "label", "refund", "charge", "ship label-1"]);
    });
});

/** Where 0.3 and 0.4 disagree, the real SDK of each release gets its own rule from today's server. */
import assert from "node:assert/strict";
import { it } from "node:test";

import * as today from "@baton/sdk";

import { anEmptyDatabaseConnection, databaseUrl } from "../../../packages/server/test/database.ts";
import { missingHistory, RELEASES } from "../../../scripts/revisions.ts";
import { aStage } from "../../stage.ts";
import { Release, TODAY, WAIT } from "../release.ts";

const DATA = { "$batonq~": 1 };
/** By release, the state of an event's job that has met a full limit with `drop`. */
const SECOND_JOB = new Map([
  ["5405dd86", "queued"],
  ["60945079", "cancelled"],
]);

for (const { commit } of RELEASES.filter((one) => SECOND_JOB.has(one.commit)))
  it(`programs of ${commit}`, { skip: await missingHistory(TODAY, commit) }, async (t) => {
    const stage = aStage(t);
    const release = await Release.build(stage, commit);
    const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
    const server = await release.server({ DATABASE_URL, BATON_METRICS_PORT: "off" });
    const [{ sdk }, { address }] = [release, server];
    const client = release.client({ address });
    const start = async (own: typeof today, options: Parameters<typeof today.createWorker>[0]) => {
      const worker = own.createWorker({ address, ...options });
      stage.after(() => worker.stop());
      await worker.start();
      return worker;
    };
    /** Its worker stops again, so that the jobs stay in their limit. */
    const declare = async (own: typeof today, name: string, on: string[] = [name]) => {
      const limits = [{ count: 1, whenFull: "drop" }] as const;
      await (await start(own, { tasks: [own.task({ name, on, limits, run: () => 1 })] })).drain();
    };
    await declare(sdk, "stored");
    await declare(sdk, "upgraded");
    await declare(sdk, "manual", []);
    await client.appEvents.subscribe({ event: "manual", task: "manual" });

    await server.replace(TODAY);

    await t.test("keep their rule for the jobs of events at a full limit", async () => {
      await declare(today, "upgraded");
      await declare(sdk, "later");

      for (const name of ["stored", "upgraded", "manual", "later"]) {
        await client.emit(name);
        const { deliveries } = await client.appEvents.get(name, (await client.emit(name)).id);
        assert.equal(
          (await client.getJob(deliveries[0]?.jobId ?? "")).state,
          SECOND_JOB.get(commit),
          name,
        );
      }
    });

    await t.test("retry a function that has sent an alert", async () => {
      const effects: string[] = [];
      const order = sdk.durable({
        name: "order",
        async run(_: unknown, ctx) {
          try {
            await ctx.step("ship", () => {
              if (effects.length === 0) throw new sdk.Fatal("The carrier is down.");
              effects.push("ship");
            });
          } catch (error) {
            await ctx.step("alert", () => void effects.push("alert"));
            throw error;
          }
          await ctx.step("mail", () => void effects.push("mail"));
        },
      });
      await start(sdk, { workflows: [order] });
      const run = await client.runs.start(order, null);
      await client.runs.wait(run.id, WAIT);

      await client.runs.retry(run.id);

      await run.result(WAIT);
      assert.deepEqual(effects, ["alert", "ship", "mail"]);
    });

    await t.test("keep a member whose name ends with a tilde", async () => {
      const echo = sdk.task({ name: "tilde", run: (input: object) => [Object.keys(input), DATA] });
      await start(sdk, { tasks: [echo] });
      const headers = {
        "content-type": "application/json",
        "baton-values": "references",
        "user-agent": "batonq/0.3.0",
      };
      const url = `${server.origin}/api/v1/jobs`;
      const body = JSON.stringify({ task: "tilde", input: DATA });
      const { id: jobId } = Object(
        await (await fetch(url, { method: "POST", headers, body })).json(),
      );

      assert.deepEqual(await client.job(jobId).result(WAIT), [["$batonq~"], DATA]);
      const job = await (await fetch(`${url}/${jobId}`, { headers })).json();
      assert.partialDeepStrictEqual(job, { input: DATA });
    });
  });

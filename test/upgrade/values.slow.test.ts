/** Data that a release without stored values has written in their form stays data. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { it } from "node:test";

import * as today from "@baton/sdk";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { logger } from "../../packages/server/test/values/a-site.ts";
import { missingHistory } from "../../scripts/revisions.ts";
import { aStage } from "../stage.ts";
import { functionFormOf, Release, TODAY, WAIT } from "./release.ts";

it(
  "what 3ab34cf7 has stored in the form of an opaque value stays data",
  { skip: await missingHistory(TODAY, "3ab34cf7") },
  async (t) => {
    const stage = aStage(t);
    const release = await Release.build(stage, "3ab34cf7");
    const database = databaseUrl(await anEmptyDatabaseConnection(stage));
    const server = await release.server({ DATABASE_URL: database, BATON_METRICS_PORT: "off" });
    const { address, origin } = server;
    const stored = `stored:${randomUUID()}:1:${"a".repeat(64)}:::`;
    const data = ["encoded:k:ab:AAAA", "~encoded:k::", stored, "other"].map(($baton) => ({
      $baton,
    }));
    const work = async (sdk: typeof today) => {
      const run = async (input: unknown, ctx: today.WorkflowContext) => {
        const results = [await ctx.step("own", () => input), await ctx.call("call", "t", input)];
        await ctx.waitFor("go");
        return [input, ...results, await ctx.waitFor("early")];
      };
      const worker = sdk.createWorker({
        ...{ address, logger, tasks: [sdk.task({ name: "t", run: (input) => input })] },
        workflows: [functionFormOf(sdk)({ name: "f", run })],
      });
      stage.after(() => worker.stop());
      await worker.start();
      return worker;
    };
    const client = release.client({ address });
    const steps = {
      call: { task: "t", input: "${input}" },
      go: { needs: "call", wait: { signal: "go" } },
      early: { needs: "go", wait: { signal: "early" } },
    };
    const output = ["${input}", "${call.output}", "${call.output}", "${early.output}"];
    const startRuns = async () => {
      const graph = { definition: { name: "g", steps, output } };
      const runs = [await client.runs.start("f", data), await client.runs.start(graph, data)];
      for (const { id } of runs) await client.runs.signal(id, { name: "early", payload: data });
      return runs;
    };
    const first = await work(release.sdk);
    const [open, ended] = [await startRuns(), await startRuns()];
    for (const run of ended) await client.runs.signal(run.id, { name: "go" });
    const jobs = [await client.enqueue("t", data)];
    for (const one of [...jobs, ...ended]) await one.result();
    await first.drain();
    jobs.push(await client.enqueue("t", data));

    await server.replace(TODAY);
    await work(today);
    for (const run of open) await client.runs.signal(run.id, { name: "go" });

    const read = async (path: string) => (await fetch(`${origin}/api/v1/${path}`)).json();
    for (const job of jobs) {
      assert.deepEqual(await job.result(WAIT), data);
      assert.partialDeepStrictEqual(await read(`jobs/${job.id}`), { input: data, result: data });
    }
    for (const run of [...ended, ...open]) {
      const expected = { input: data, output: [data, data, data, data] };
      assert.deepEqual(await run.result(WAIT), expected.output);
      assert.partialDeepStrictEqual(await read(`runs/${run.id}`), expected);
    }
  },
);

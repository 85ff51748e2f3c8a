/** No client, worker or server of a release takes a reference for its value. */
import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { it } from "node:test";

import * as today from "@baton/sdk";

import { sql } from "../../packages/server/src/db/sql.ts";
import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { testCleanup } from "../../packages/server/test/suite.ts";
import { until } from "../../packages/server/test/until.ts";
import { aSite, logger } from "../../packages/server/test/values/a-site.ts";
import { missingHistory } from "../../scripts/revisions.ts";
import { aStage } from "../stage.ts";
import { Release, TODAY, WAIT } from "./release.ts";

const LARGE = "x".repeat(1_500_000);
const codec = `k:${randomBytes(32).toString("base64")}`;

for (const commit of ["3ad186d", "7599a007", "3ab34cf7"] as const) {
  it(
    `the SDK of ${commit} gets a value, an error or no job`,
    { skip: await missingHistory(TODAY, commit) },
    async (t) => {
      const release = await Release.build(aStage(t), commit);
      const cleanup = testCleanup(t);
      const { address, client, connect, work } = await (await aSite(cleanup)).start();
      const seen: unknown[] = [];
      const run = (input: unknown) => seen[seen.push(input) - 1];
      const worker = release.sdk.createWorker({
        address,
        logger,
        tasks: [release.sdk.task({ name: "t", maxAttempts: 1, run })],
      });
      cleanup.after(() => worker.stop());
      await worker.start();
      const old = release.client({ address });
      const lookalike = { $baton: "encoded:k::AAAA" };

      for (const own of [old, client])
        assert.deepEqual(await (await own.enqueue("t", lookalike)).result(), lookalike);
      const [large, encrypted] = [
        await client.enqueue("t", LARGE),
        await connect({ codec }).enqueue("t", 1),
      ];
      for (const job of [large, encrypted])
        await until(async () => (await job.get()).error?.code === "worker_outdated");
      await work({
        tasks: [today.task({ name: "t", run: (input) => input })],
        codec: { ...today.aesCodec(codec), keyId: undefined },
      });

      assert.ok((await old.job(large.id).result()) === LARGE);
      assert.equal(await encrypted.result(), 1);
      await assert.rejects(old.getJob(encrypted.id), { code: "opaque_value" });
      assert.deepEqual(seen, [lookalike, lookalike]);
    },
  );
}

it(
  "a worker of 3ab34cf7 does not replay a stored result",
  { skip: await missingHistory(TODAY, "3ab34cf7") },
  async (t) => {
    const { sdk } = await Release.build(aStage(t), "3ab34cf7");
    const cleanup = testCleanup(t);
    const { address, client, work } = await (await aSite(cleanup)).start();
    const run = async (_input: unknown, ctx: today.WorkflowContext) => {
      const text = await ctx.step("large", () => LARGE);
      await ctx.waitFor("go");
      return text.length;
    };
    const current = { tasks: [], workflows: [today.workflow({ name: "f", run })] };
    const first = await work(current);
    const started = await client.runs.start("f");
    await until(async () => (await started.get()).activity === "waiting");
    await first.drain();
    const old = sdk.createWorker({
      address,
      logger,
      workflows: [sdk.workflow({ name: "f", run })],
    });
    cleanup.after(() => old.stop());
    await old.start();

    await client.runs.signal(started.id, { name: "go" });
    await until(async () =>
      (await client.listJobs({ task: "function:f" })).jobs.some(
        ({ error }) => error?.code === "worker_outdated",
      ),
    );
    await work(current);

    assert.equal(await started.result(), LARGE.length);
  },
);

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
        workflows: [sdk.workflow({ name: "f", run })],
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

it("nothing is stored or encrypted while a server of a release runs", async (t) => {
  const { db, start } = await aSite(testCleanup(t));
  const { client, connect } = await start();
  await client.tasks.put({ name: "t" });
  await db.query(sql`update baton.server set has_messages = default`);

  await assert.rejects(client.enqueue("t", LARGE), { code: "payload_too_large" });
  await assert.rejects(connect({ codec }).enqueue("t", 1), /earlier release/);
});

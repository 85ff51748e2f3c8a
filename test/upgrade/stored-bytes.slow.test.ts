/** Release 0.5 wrote the bytes of a Pydantic model as text, which can be valid Base64 too, and a `Buffer` as an object. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import path from "node:path";
import { it } from "node:test";
import { promisify } from "node:util";

import * as today from "@baton/sdk";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { until } from "../../packages/server/test/until.ts";
import { logger } from "../../packages/server/test/values/a-site.ts";
import { missingHistory } from "../../scripts/revisions.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { aStage } from "../stage.ts";
import { programIn, Release, TODAY, WAIT } from "./release.ts";

const commit = "1a088bc9";
const skip = lacksPython() || (await missingHistory(TODAY, commit));

it("bytes that 0.5 has stored keep their meaning", { skip }, async (t) => {
  const stage = aStage(t);
  const release = await Release.build(stage, commit);
  const database = databaseUrl(await anEmptyDatabaseConnection(stage));
  const server = await release.server({ DATABASE_URL: database, BATON_METRICS_PORT: "off" });
  const python = async (tree: string, ...words: string[]) => {
    const PYTHONPATH = path.join(tree, "python/src");
    const env = { PYTHONPATH, BATON_ADDRESS: server.address, BATON_URL: server.origin };
    const command = ["-B", programIn(tree, "stored_bytes.py"), ...words];
    return (await promisify(execFile)(pythonEnvironment(), command, { env })).stdout;
  };
  const file = Buffer.from("PAID");
  const work = async (sdk: typeof today) => {
    const run = async (_input: unknown, ctx: today.WorkflowContext) => {
      const seen = [await ctx.step("own", () => ({ file })), await ctx.call("call", "t", { file })];
      await ctx.publish("last", { file });
      await ctx.waitFor("go");
      return seen;
    };
    const worker = sdk.createWorker({
      ...{ address: server.address, logger, workflows: [sdk.durable({ name: "upload", run })] },
      tasks: [sdk.task({ name: "t", run: (input) => input })],
    });
    stage.after(() => worker.stop());
    await worker.start();
    return worker;
  };
  const { runs } = release.client({ address: server.address });
  const oldWorker = await work(release.sdk);
  const upload = await runs.start("upload", null);
  await until(async () => (await runs.state(upload.id, "last")) !== undefined);
  await oldWorker.stop();
  const ids = await python(release.directory);

  await server.replace(TODAY);
  const { results, later } = JSON.parse(await python(TODAY, ids));
  await work(today);
  const client = release.client({ address: server.address }, today);
  await client.runs.signal(upload.id, { name: "go" });

  // Two jobs, and five values in each of two runs.
  assert.deepEqual(results, Array(12).fill("PAID"));
  assert.match(later, /input\.data: cannot tell/);
  const { output } = await client.runs.wait(upload.id, WAIT);
  assert.deepEqual(output, [{ file: file.toJSON() }, { file: file.toJSON() }]);
});

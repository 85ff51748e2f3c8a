import assert from "node:assert/strict";
import { once } from "node:events";
import { copyFile, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { it } from "node:test";

import { TABLES } from "../../examples/photo-library/tables.ts";
import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { aSite } from "../a-site.ts";
import { startProgram } from "../child-process.ts";
import { aStage, type Stage } from "../stage.ts";
import { until } from "../until.ts";

const EXAMPLES = join(import.meta.dirname, "../../examples");
/** On a busy machine, the start of an embedded PostgreSQL alone can take more than 30 seconds. */
const WAIT_MS = 120_000;

/** The library "trip" has the photos 10.png to 34.png, and one damaged file. */
async function aPhotosFolder(stage: Stage): Promise<string> {
  const folder = aDirectory(stage);
  await mkdir(join(folder, "trip"));
  for (let number = 10; number < 35; number += 1)
    await copyFile(join(EXAMPLES, "data/photo.png"), join(folder, "trip", `${number}.png`));
  await writeFile(join(folder, "trip", "<damaged>.png"), "no image");
  return folder;
}

/** Submits a form of the admin page, or without fields loads the page. @returns the HTML */
async function visit(origin: string, fields?: Record<string, string>): Promise<string> {
  const request = fields && { method: "POST", body: new URLSearchParams(fields) };
  return (await fetch(origin, request)).text();
}

function jobWithButton(html: string): string {
  return /name="job" value="([^"]+)"/.exec(html)?.[1] ?? assert.fail(html);
}

it("scans a library once and stores each thumbnail once, although the worker is killed", async (t) => {
  const stage = aStage(t);
  const { url, address } = await aSite(stage, { BATON_OUTBOX: "on" });
  const environment = {
    BATON_ADDRESS: address,
    PHOTOS_DATABASE_URL: url,
    PHOTOS_FOLDER: await aPhotosFolder(stage),
  };
  Object.assign(process.env, environment);
  const { client, pool } = await import("../../examples/photo-library/library.ts");
  const { createAdmin } = await import("../../examples/photo-library/admin.ts");
  stage.after(() => pool.end());
  stage.after(() => client.close());
  await pool.query(TABLES);
  const admin = createAdmin().listen(0, "127.0.0.1");
  stage.after(() => admin.close());
  await once(admin, "listening");
  const bound = admin.address();
  const origin = `http://127.0.0.1:${typeof bound === "object" ? bound?.port : bound}`;
  const click = (action: string) => visit(origin, { action, library: "trip" });
  const untilPage = (pattern: RegExp) =>
    until(`${pattern}`, WAIT_MS, async () => pattern.exec(await visit(origin)) ?? undefined);
  const aWorker = async () => {
    const worker = startProgram({
      program: join(import.meta.dirname, "worker-program.ts"),
      environment,
      logFile: join(aDirectory(stage), "worker.log"),
    });
    stage.after(() => worker.end("SIGKILL"));
    await worker.message();
    return worker;
  };
  const first = await aWorker();

  assert.match(await click("scan"), /starts in an hour/);
  assert.match(await click("scan"), /already has a scan/);
  assert.match(await click("cancel"), /scan is cancelled/);
  assert.match(await click("cancel"), /has no scan/);
  assert.match(await visit(origin, { action: "scan", library: "../trip" }), /BatonError/);

  // An uncommitted row with the key of a photo stops the scan inside its second page.
  const blocker = await pool.connect();
  stage.after(() => blocker.release(true));
  await blocker.query("begin; insert into photo values ('trip', '25.png')");
  const job = jobWithButton(await click("scan"));
  assert.match(await visit(origin, { action: "run", job }), /starts now/);
  await untilPage(/running<td>\{"done":10,"total":26\}/);
  assert.match(await visit(origin, { action: "run", job }), /^BatonError.*running/);
  await first.end("SIGKILL");
  await blocker.query("rollback");
  await aWorker();

  await client.job(job).result({ timeoutMs: WAIT_MS });
  const starts = await Array.fromAsync(client.logs(job), ({ message }) => message);
  assert.deepEqual(
    starts.filter((message) => message.startsWith("Starting")),
    ["Starting at page 0", "Starting at page 1"],
  );
  await until("the end of all jobs", WAIT_MS, async () => {
    const { jobs } = await client.listJobs({ states: ["succeeded"] }, { limit: 100 });
    // The scan, 25 thumbnails and one hook.
    return jobs.length === 27 || undefined;
  });
  const { rows } = await pool.query(`
    select state, reason, count(*)::integer,
           sum(length(thumbnail)) = (select bytes from storage) as is_total_right
      from photo group by 1, 2 order by 1`);
  assert.deepEqual(rows, [
    { state: "failed", reason: "unreadable", count: 1, is_total_right: null },
    { state: "ready", reason: null, count: 25, is_total_right: true },
  ]);
  assert.match(await visit(origin), /&lt;damaged>.png"\}<td>dead/);

  assert.match(await click("delete"), /Deleted jobs: 29\./);
  assert.deepEqual((await client.listJobs({})).jobs, []);
});

it("starts as its README says, and stops at Ctrl-C", async (t) => {
  const stage = aStage(t);
  const logFile = join(aDirectory(stage), "start.log");
  const program = startProgram({
    program: join(EXAMPLES, "photo-library/start.ts"),
    environment: { PHOTOS_FOLDER: await aPhotosFolder(stage) },
    logFile,
  });
  stage.after(() => program.end("SIGKILL"));
  const origin = await until(
    "the page's address",
    WAIT_MS,
    async () => /Admin page: (\S+)/.exec(await readFile(logFile, "utf8"))?.[1],
  );

  const job = jobWithButton(await visit(origin, { action: "scan", library: "trip" }));
  await visit(origin, { action: "run", job });
  await until("the hook's end", WAIT_MS, async () =>
    /on-failure:thumbnail.*<td>succeeded/.exec(await visit(origin))?.at(0),
  );
  await program.end("SIGINT");

  await assert.rejects(visit(origin), /fetch failed/);
});

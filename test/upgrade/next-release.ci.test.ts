/** Today's server beside the two kinds of migration that the next release can have. */
import assert from "node:assert/strict";
import { cp, writeFile } from "node:fs/promises";
import path from "node:path";
import { it, type TestContext } from "node:test";

import { openDatabase } from "../../packages/server/src/db/db.ts";
import { migrate } from "../../packages/server/src/db/migrate.ts";
import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { aStage } from "../stage.ts";
import { Release, TODAY, WAIT } from "./release.ts";
import { eventually } from "./upgrade.ts";

it("a server works during and after an ordinary migration, and starts again", async (t) => {
  const { release, server, apply } = await aSite(t, "9900-note.sql");
  release.workerOf(TODAY, { BATON_ADDRESS: server.address });
  const client = release.client({ address: server.address });
  await client.tasks.put({ name: "step" });
  const running = await client.enqueue("step", { of: "running", value: "halt" });
  await eventually("the job to start", () => release.calls().length > 0);

  assert.deepEqual(await apply(), { applied: ["9900-note"] });

  await server.replace(TODAY);
  release.proceed();
  await running.result(WAIT);
  await (await client.enqueue("step", { of: "later" })).result(WAIT);
  assert.deepEqual(
    release.calls().map(({ of }) => of),
    ["running", "later"],
  );
});

it("a server that was frozen during an offline migration stops when it returns", async (t) => {
  const { release, server, apply } = await aSite(t, "9900-offline-note.sql");
  await assert.rejects(apply(0), { code: "schema_too_old" });
  server.program().signal("SIGSTOP");

  try {
    assert.deepEqual(await apply(), { applied: ["9900-offline-note"] });
  } finally {
    server.program().signal("SIGCONT");
  }

  await eventually("the server to stop", () => !server.program().isRunning);
  assert.match(release.logs(), /too old for the database, which has migration 9900-offline-note/);
  await assert.rejects(server.replace(TODAY), /a newer release has upgraded it/);
});

async function aSite(t: TestContext, name: string) {
  const stage = aStage(t);
  const release = await Release.today(stage);
  const connection = await anEmptyDatabaseConnection(stage);
  const settings = { DATABASE_URL: databaseUrl(connection), BATON_METRICS_PORT: "off" };
  const server = await release.server(settings, TODAY);
  const directory = path.join(release.folder, "migrations");
  await cp(path.join(TODAY, "packages/server/migrations"), directory, { recursive: true });
  await writeFile(path.join(directory, name), "alter table baton.task add column note text;");
  const db = openDatabase({
    connection,
    connectionsMax: 1,
    applicationName: "test",
    onError: () => undefined,
  });
  stage.after(() => db.close());
  const apply = (stopWaitMs?: number) =>
    migrate(db, { directory, ...(stopWaitMs !== undefined && { stopWaitMs }) });
  return { release, server, apply };
}

import assert from "node:assert/strict";
import { it } from "node:test";

import { createClient, createOutbox, task } from "@baton/sdk";

import { aPool } from "../a-pool.ts";
import { freePorts } from "../../src/local-cluster/free-ports.ts";
import { startEmbeddedPostgres } from "../../src/db/embedded/embedded.ts";
import { temporaryDataDirectory } from "../../src/db/embedded/temporary-directory.ts";
import { startCli } from "../cli.ts";
import { aDatabaseConnection, databaseUrl } from "../database.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { logger } from "./an-outbox.ts";

it("relays each entry once while the application's database restarts and the server is killed", async (t) => {
  const cleanup = testCleanup(t);
  const directory = await temporaryDataDirectory("baton-outbox-");
  cleanup.after(() => directory.remove());
  const startDatabase = () =>
    startEmbeddedPostgres({ dataDirectory: directory.path, isThrowAway: true });
  let database = await startDatabase();
  cleanup.after(() => database.stop());
  const [url, [port]] = [databaseUrl(await aDatabaseConnection(cleanup)), await freePorts(1)];
  const startServer = async () => {
    const started = startCli(cleanup, [
      "server",
      "--database-url",
      url,
      "--http-port",
      "0",
      "--grpc-port",
      String(port),
    ]);
    await started.line(/"ready"/);
    return started;
  };
  const server = await startServer();
  const reach = { address: `127.0.0.1:${port}`, logger };
  const client = createClient(reach);
  cleanup.after(() => client.close());
  await client.tasks.put(task({ name: "plain", run: () => undefined }));
  // As in the manual, without a listener for errors.
  const pool = aPool(cleanup, database.connection);
  await createOutbox(pool).install();
  const observer = aPool(cleanup, database.connection);
  const ask = (text: string) => observer.query(text);
  const untilLeft = (most: number) =>
    // The update ends the claims whose answers were lost.
    until(async () => {
      await ask(
        "update baton_outbox.entry set due_at = now() where id in (select id from baton_outbox.entry where due_at between now() and now() + interval '28 s' for update skip locked)",
      );
      return (await ask("select from baton_outbox.entry")).rows.length <= most;
    });
  await ask("select baton_outbox.enqueue('job', 'plain', n) from generate_series(1, 900) as n");
  const stop = new AbortController();
  const relay = createOutbox(pool).relay({ ...reach, signal: stop.signal });
  cleanup.after(() => (stop.abort(), relay));

  await untilLeft(800);
  // So that one connection is idle.
  await Promise.all([1, 2, 3].map(() => pool.query("select")));
  await database.stop();
  database = await startDatabase();
  await untilLeft(500);
  server.child.kill("SIGKILL");
  await server.ended;
  await startServer();
  await untilLeft(0);

  const { jobs } = await client.listJobs({}, { limit: 1_000, includePayloads: true });
  assert.deepEqual([jobs.length, new Set(jobs.map(({ input }) => input)).size], [900, 900]);
});

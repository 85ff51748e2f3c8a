/** What Windows and macOS use in place of Linux's mechanisms, with a real server and PostgreSQL. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { chmod, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import path from "node:path";
import { it, type TestContext } from "node:test";

import { task } from "@baton/sdk";
import { addressOfSocket } from "@baton/sdk/internal";
import { embedBaton } from "@baton/server";

import { createLogger } from "../../packages/server/src/cli/run/log.ts";
import { readConfig } from "../../packages/server/src/config/config.ts";
import { connectionOf, socketUrlOf } from "../../packages/server/src/db/embedded/answering.ts";
import { openDataDirectory } from "../../packages/server/src/db/embedded/data-directory.ts";
import { startEmbeddedPostgres } from "../../packages/server/src/db/embedded/embedded.ts";
import { freePortFor } from "../../packages/server/src/db/embedded/loopback-port.ts";
import { isAlive, signalPostmaster } from "../../packages/server/src/db/embedded/postmaster.ts";
import { superviseEmbeddedPostgres } from "../../packages/server/src/db/embedded/supervise.ts";
import { socketsIn } from "../../packages/server/src/embed/protocol.ts";
import { startServer } from "../../packages/server/src/main.ts";
import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { PLATFORMS, WINDOWS } from "../../packages/server/test/platforms.ts";
import { aFolder, onServer } from "../../packages/server/test/run-postgres.ts";
import { until } from "../../packages/server/test/until.ts";

/** `pg_ctl` opens the log as PostgreSQL's account, which is not root's. */
async function aDataDirectory(t: TestContext): Promise<string> {
  const folder = await aFolder();
  t.after(() => rm(folder, { recursive: true, force: true }));
  const directory = path.join(folder, "my app", ".baton");
  const { logFile } = await openDataDirectory(directory);
  await writeFile(logFile, "");
  await chmod(logFile, 0o666);
  return directory;
}

for (const [name, platform] of PLATFORMS)
  it(`adopts, restarts and stops PostgreSQL as on ${name}, at one URL that needs its password`, async (t) => {
    const options = { dataDirectory: await aDataDirectory(t), platform, isThrowAway: true };
    await using stack = new AsyncDisposableStack();
    const first = stack.adopt(await startEmbeddedPostgres(options), (one) => one.stop());
    const ask = (text: string) =>
      onServer({ connectionString: socketUrlOf(first.connection) }, (client) => client.query(text));
    await ask("create table kept as select 1 as one");

    const owned = stack.adopt(await superviseEmbeddedPostgres(options), (one) => one.stop());
    assert.deepEqual([owned.isAdopted, owned.pid], [true, first.pid]);
    signalPostmaster(first.pid, "SIGQUIT");
    await until(() => owned.pid !== first.pid);

    assert.deepEqual((await ask("table kept")).rows, [{ one: 1 }]);
    await assert.rejects(
      onServer({ ...first.connection, password: "wrong" }, async () => undefined),
      { code: "28P01" },
    );
    await owned.stop();
    assert.equal(await isAlive(owned.pid), false);
  });

it("does not log in to another PostgreSQL that has taken the port of its own", async (t) => {
  const directory = await openDataDirectory(await aDataDirectory(t), WINDOWS);
  const options = { dataDirectory: await aDataDirectory(t), platform: WINDOWS, isThrowAway: true };
  await using stack = new AsyncDisposableStack();
  const other = stack.adopt(await startEmbeddedPostgres(options), (one) => one.stop());
  const own = connectionOf({ directory, pid: other.pid, port: other.connection.port }, "baton");

  for (const connection of [own, { connectionString: socketUrlOf(own) }])
    await assert.rejects(
      onServer(connection, async () => undefined),
      /certificate/,
    );
});

it("gives PostgreSQL another port while its usual one is taken", async (t) => {
  const directory = aDirectory(t);
  const port = await freePortFor(directory);
  await using other = createServer().listen(port, "127.0.0.1");
  await once(other, "listening");

  assert.notEqual(await freePortFor(directory), port);
});

it("serves a client, a worker and the dashboard by port files, also after a restart", async (t) => {
  const folder = path.join(aDirectory(t, { "Björn, 100% #1/empty": "" }), "Björn, 100% #1");
  const sockets = socketsIn(folder, WINDOWS);
  const config = readConfig({
    DATABASE_URL: databaseUrl(await aDatabaseConnection(t)),
    BATON_METRICS_PORT: "off",
  });
  const start = () => startServer({ config, sockets, logger: createLogger("silent") });
  const echo = task({ name: "echo", run: (text: string) => text });
  await using stack = new AsyncDisposableStack();
  let server = await start();
  stack.defer(() => server.stop());
  const baton = stack.use(
    await embedBaton({ address: addressOfSocket(sockets.grpc), tasks: [echo] }),
  );
  const dashboard = baton.fetchDashboard({ path: "/baton", authorize: () => true });
  const isServing = async (text: string): Promise<void> => {
    const job = await baton.enqueue(echo, text);
    assert.equal(await job.result(), text);
    const response = await dashboard(new Request(`http://localhost/baton/api/v1/jobs/${job.id}`));
    assert.partialDeepStrictEqual(await response.json(), { state: "succeeded" });
  };

  await isServing("x".repeat(200_000));
  await server.stop();
  server = await start();
  await isServing("again");
});

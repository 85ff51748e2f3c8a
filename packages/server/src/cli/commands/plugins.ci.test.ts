import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { describe, it } from "node:test";

import { createClient } from "@baton/sdk";

import { runCli, startCli } from "../../../test/cli.ts";
import { aDatabaseConnection, databaseUrl } from "../../../test/database.ts";
import { testCleanup } from "../../../test/suite.ts";

const PLUGIN = fileURLToPath(new URL("../../../test/plugins/whole-plugin.ts", import.meta.url));
const BATON_PLUGINS = JSON.stringify({ [PLUGIN]: { mark: "seen" } });

describe("a plugin of the configuration", () => {
  it("is listed by baton plugins, behind Baton's own", async (t) => {
    const { stdout } = await runCli(testCleanup(t), ["plugins"], { env: { BATON_PLUGINS } });

    assert.match(stdout, /^tasks +built in +task echo.*\nchannels +built in +channel webhook/m);
    assert.match(stdout, /^whole .* task same, rule yearly, enqueue middleware, run middleware$/m);
  });

  it("works once in a server and a worker, which both end although it leaves a timer", async (t) => {
    const cleanup = testCleanup(t);
    const DATABASE_URL = databaseUrl(await aDatabaseConnection(cleanup));
    const ports = ["--http-port=0", "--grpc-port=0", "--metrics-port=off"];
    const server = startCli(cleanup, ["server", ...ports], {
      env: { BATON_PLUGINS, DATABASE_URL },
    });
    const address = `127.0.0.1:${JSON.parse(await server.line(/"ready"/)).grpcPort}`;
    const env = { BATON_PLUGINS, BATON_ADDRESS: address };
    const worker = startCli(cleanup, ["worker", "--no-built-in", "--metrics-port=off"], { env });
    await worker.line(/"connected"/);
    const client = createClient({ address });
    t.after(() => client.close());

    const result = await (await client.enqueue("same", 1)).result();
    const rule = ["--custom", "yearly", "--custom-options", '{"month":6}'];
    const put = await runCli(cleanup, ["schedules", "put", "s", "same", ...rule], { env });

    assert.deepEqual(result, { ran: ["seen", 1] });
    assert.equal(put.exitCode, 0, put.stderr);
    const schedule = await client.schedules.get("s");
    assert.deepEqual(schedule.rule, { custom: { kind: "yearly", options: { month: 6 } } });
    assert.match(schedule.nextAt?.toISOString() ?? "", /-07-01T00:00:00/);
    for (const { child, ended } of [worker, server]) {
      child.kill("SIGTERM");
      assert.equal((await ended).exitCode, 0);
    }
  });
});

/** A supervisor restarts only a process that has ended. A process that stays makes its test time out. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync, symlinkSync } from "node:fs";
import path from "node:path";
import { before, describe, it, type TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";

import { aDirectory } from "../../test/a-directory.ts";
import { aServer, startCli, type TestServer } from "../../test/cli.ts";
import { suiteCleanup } from "../../test/suite.ts";

const ROOT = path.resolve(import.meta.dirname, "../../../..");
const HANG = { timeout: 60_000 };

const LISTENER = `
import { createServer } from "node:net";
createServer().listen(0, "127.0.0.1");`;

const FILES = {
  "tasks.mjs": `${LISTENER}
    import { task } from "@baton/sdk";
    export const greet = task({ name: "greet", run: () => "hello" });`,
  // A package that was installed from git, with its launcher.
  "installed/scripts/baton.mjs": readFileSync(path.join(ROOT, "scripts/baton.mjs")),
  "installed/node_modules/@baton/bundled-server/dist/cli/baton.js": `${LISTENER}
    export * from "${pathToFileURL(path.join(import.meta.dirname, "baton.ts")).href}";`,
  "program.mjs": `
    import { connect } from "node:net";
    import { createWorker, task } from "@baton/sdk";
    import { serveMetrics } from "@baton/sdk/metrics";
    const worker = createWorker({ address: process.argv[2], tasks: [task({ name: "greet", run() {} })] });
    const { port } = await serveMetrics({ port: 0, collect: () => worker.metrics() });
    // A scraper keeps its connection open.
    connect(port, "127.0.0.1").unref();
    await worker.run().catch((error) => {
      console.error(error.code);
      process.exitCode = 1;
    });`,
};

describe("a process that cannot start exits with an error, whatever it has opened", () => {
  const cleanup = suiteCleanup();
  let server: TestServer;
  let cwd = "";
  before(async () => {
    server = await aServer(cleanup, { BATON_ACCESS: "on", BATON_METRICS_PORT: "off" });
    cwd = aDirectory(cleanup, FILES);
    symlinkSync(path.join(ROOT, "node_modules"), path.join(cwd, "node_modules"));
  });
  const node = (t: TestContext, ...words: readonly string[]): Promise<unknown> => {
    const ended = promisify(execFile)(process.execPath, ["--conditions=source", ...words], { cwd });
    t.after(() => void ended.child.kill("SIGKILL"));
    return ended;
  };

  it("baton worker without a key", HANG, async (t) => {
    const flags = ["--address", server.address, "--tasks", "tasks.mjs", "--metrics-port", "0"];

    const { exitCode, stderr } = await startCli(t, ["worker", ...flags], { cwd }).ended;

    assert.equal(exitCode, 1);
    assert.match(stderr, /\(unauthenticated\)/);
  });

  it("the installed baton server on a port that is in use", HANG, async (t) => {
    const ended = node(
      t,
      "installed/scripts/baton.mjs",
      "server",
      `--http-port=${server.httpPort}`,
      "--grpc-port=0",
    );

    await assert.rejects(ended, { code: 1, stderr: /\(address_in_use\)/ });
  });

  it("a program with a worker of the SDK that has no key", HANG, async (t) => {
    const ended = node(t, "program.mjs", server.address);

    await assert.rejects(ended, { code: 1, stderr: /unauthenticated/ });
  });
});

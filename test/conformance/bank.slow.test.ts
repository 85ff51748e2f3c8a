/** Generated functions on a real server, under cancels and retries, while workers of one SDK are killed and those of the other take over. */
import assert from "node:assert/strict";
import { spawn, type ChildProcess } from "node:child_process";
import path from "node:path";
import { describe, it, type TestContext } from "node:test";

import { driveOrders } from "../../packages/torture/src/effects/order-runs.ts";
import { Failures } from "../../packages/torture/src/failures.ts";
import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { aServer, startCli } from "../../packages/server/test/cli.ts";
import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { SEED, sized } from "../../packages/server/test/seed.ts";
import { testCleanup } from "../../packages/server/test/suite.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { lacksRuntime, RUNTIME, runtimeCommand } from "./other-runtime.ts";
import { lacksNginx } from "../a-nginx.ts";
import { ACCESS, aPlatform } from "./a-platform.ts";

const CONCURRENCY = 20;
/** A worker is killed when this many runs have ended since its start. */
const RUNS_PER_WORKER = 20;
const KILLS = sized({ usual: 2, full: 6 });
/** Several times what all runs take on a busy machine. */
const STUCK_MS = 120_000 * KILLS;

describe("generated functions in real workers of both SDKs", { skip: lacksPython() }, () => {
  const baton = new TestedBaton();

  it("keep the bank's books right", { timeout: 2 * STUCK_MS }, (t) =>
    checkBoth(t, baton.server.address, "both"),
  );

  it("keep them right by a URL", { timeout: 2 * STUCK_MS, skip: lacksNginx() }, async (t) => {
    const { httpPort } = await aServer(testCleanup(t), {
      ...ACCESS,
      DATABASE_URL: baton.server.databaseUrl,
      BATON_SERVER_NAME: "web",
    });
    await checkBoth(
      t,
      await aPlatform(t, `http://127.0.0.1:${httpPort}`, { isCutting: true }),
      "url",
    );
  });

  async function checkBoth(t: TestContext, address: string, tag: string): Promise<void> {
    const [directory, python] = [aDirectory(t), pythonEnvironment()];
    const env = { BANK_DIRECTORY: directory, BATON_API_KEY: ACCESS.BATON_ADMIN_KEY };
    const file = (name: string) => path.join(import.meta.dirname, name);
    const flags = [
      "--address",
      address,
      "--no-built-in",
      "--slots",
      "100",
      "--metrics-port",
      "off",
    ];
    const start = (number: number): ChildProcess =>
      number % 2 === 0
        ? spawn(python, ["-B", file("bank_worker.py"), address], {
            env,
            stdio: ["pipe", "ignore", "inherit"],
          })
        : startCli(t, ["worker", "--tasks", file("bank-program.ts"), ...flags], { env }).child;

    await checkBooks(t, start, { directory, tag });
  }

  const options = { timeout: 2 * STUCK_MS, skip: lacksRuntime() };
  it(`keep them right on ${RUNTIME}`, options, async (t) => {
    const directory = aDirectory(t);
    const [command, ...words] = runtimeCommand("bank-worker-program.ts");
    const start = () =>
      spawn(command, [...words, baton.server.address, directory], {
        cwd: import.meta.dirname,
        stdio: ["pipe", "ignore", "inherit"],
      });

    await checkBooks(t, start, { directory, tag: RUNTIME });
  });

  async function checkBooks(
    t: TestContext,
    start: (number: number) => ChildProcess,
    orders: { readonly directory: string; readonly tag: string },
  ): Promise<void> {
    let [worker, killCount] = [start(0), 0];
    t.after(() => worker.kill("SIGKILL"));

    const { violations } = await driveOrders({
      ...{ client: baton.client, failures: new Failures(), seed: SEED, ...orders },
      ...{ concurrency: CONCURRENCY, signal: AbortSignal.timeout(STUCK_MS) },
      hasMore(number) {
        if (number === CONCURRENCY + RUNS_PER_WORKER * (killCount + 1)) {
          worker.kill("SIGKILL");
          worker = start((killCount += 1));
        }
        return killCount < KILLS;
      },
    });

    assert.deepEqual({ violations, killCount }, { violations: [], killCount: KILLS });
  }
});

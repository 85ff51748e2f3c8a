import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { describe, it } from "node:test";
import { promisify } from "node:util";

import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { lacksRuntime, RUNTIME, runtimeCommand } from "./other-runtime.ts";

const run = ([command, ...words]: readonly [string, ...string[]], env: object = {}) =>
  promisify(execFile)(command, words, {
    cwd: import.meta.dirname,
    env: { ...process.env, NO_COLOR: "1", ...env },
    timeout: 120_000,
  });

describe(`the SDK on ${RUNTIME}`, { skip: lacksRuntime() }, () => {
  for (const file of ["./core.test.ts", "./histories.slow.test.ts"])
    it(`passes ${file}`, async () => {
      const { stdout, stderr } = await run(runtimeCommand(file, "test"));

      assert.match(stdout + stderr, /[1-9]\d* pass/);
    });

  it("embeds a server, isolates a task, notices a blocked event loop, and exits", async (t) => {
    const env = { DATABASE_URL: databaseUrl(await aDatabaseConnection(t)) };

    const { stdout } = await run(runtimeCommand("runtime-program.ts"), env);

    assert.equal(stdout, "done");
  });
});

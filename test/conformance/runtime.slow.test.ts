import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import path from "node:path";
import { describe, it } from "node:test";
import { promisify } from "node:util";

import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { lacksRuntime, RUNTIME, runtimeCommand } from "./other-runtime.ts";

const run = (
  [command, ...words]: readonly [string, ...string[]],
  env: object = {},
  cwd = import.meta.dirname,
) =>
  promisify(execFile)(command, words, {
    cwd,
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

  it("derives a stable code version in an executable", { skip: RUNTIME !== "bun" }, async (t) => {
    const module = path.join(
      import.meta.dirname,
      "../../packages/sdk/src/workflows/code-version.ts",
    );
    const folder = aDirectory(t, {
      "main.ts": `import { codeVersions } from ${JSON.stringify(module)};
        console.log(codeVersions(undefined, console.log)(() => 1));`,
    });
    const main = path.join(folder, "main");
    await run(
      [...runtimeCommand(`${main}.ts`, "build"), "--compile", `--outfile=${main}`],
      {},
      folder,
    );

    const [first, second] = await Promise.all([run([main]), run([main], {}, folder)]);

    assert.match(first.stdout, /^\w{16}\n$/);
    assert.equal(second.stdout, first.stdout);
  });
});

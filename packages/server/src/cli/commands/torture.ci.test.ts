import assert from "node:assert/strict";
import { it } from "node:test";

import { runCli } from "../../../test/cli.ts";

it("baton torture refuses the production profile", async (t) => {
  const { exitCode, stderr } = await runCli(t, ["torture"], {
    env: { BATON_PROFILE: "production" },
  });

  assert.equal(exitCode, 2);
  assert.match(stderr, /Cannot inject faults: BATON_PROFILE is production/);
});

it("baton torture says what to install where its package is missing", async (t) => {
  // The package is looked for from the root of the file system, where none is installed.
  const hook = `import { registerHooks } from "node:module";
    registerHooks({
      resolve: (name, context, next) =>
        next(name, name === "@baton/torture" ? { ...context, parentURL: "file:///" } : context),
    });`;
  const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(hook)}` };

  const { exitCode, stderr } = await runCli(t, ["torture"], { env });
  const help = await runCli(t, ["torture", "--help"], { env });

  assert.equal(exitCode, 2, stderr);
  assert.match(stderr, /@baton\/torture is not installed.* npm install \/tmp\/baton-torture-\d/s);
  assert.match(help.stdout, /--duration/);
});

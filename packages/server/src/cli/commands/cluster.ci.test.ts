import assert from "node:assert/strict";
import { it } from "node:test";

import { runCli } from "../../../test/cli.ts";

it("baton cluster start refuses --full together with DATABASE_URL", async (t) => {
  const { exitCode, stderr } = await runCli(t, ["cluster", "start", "--full"], {
    env: { DATABASE_URL: "postgres://127.0.0.1:1/baton" },
  });

  assert.equal(exitCode, 2);
  assert.match(stderr, /Unset DATABASE_URL, or leave --full out/);
});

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

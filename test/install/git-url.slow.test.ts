import assert from "node:assert/strict";
import { it } from "node:test";

import { tryInstall } from "./try-install.ts";

it("works in an empty project, installed from a git URL", async () => {
  const output = await tryInstall("git-url");

  assert.match(output, /git URL: baton dev and embedBaton/);
  assert.match(output, /git URL: the latest npm/);
});

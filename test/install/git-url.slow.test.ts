import assert from "node:assert/strict";
import { it } from "node:test";

import { tryInstall } from "./try-install.ts";

it("works in an empty project, installed from a git URL", async () => {
  assert.match(await tryInstall("git-url"), /git URL: baton dev and embedBaton/);
});

import assert from "node:assert/strict";
import { it } from "node:test";

import { tryInstall } from "./try-install.ts";

it("works in an empty project, installed from tarballs", async () => {
  assert.match(await tryInstall("tarballs"), /tarballs: the example plugin/);
});

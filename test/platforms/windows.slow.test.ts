import assert from "node:assert/strict";
import { it } from "node:test";

import { lacksProgram } from "../debian-program.ts";
import { aWindowsNode } from "./emulators.ts";

it("passes the smoke test on Windows, under Wine", { skip: lacksProgram("wine") }, async (t) => {
  const node = await aWindowsNode(t);

  assert.match(await node("-p", "process.platform"), /^win32/m);
  assert.match(await node("scripts/launch.mjs", "test", "platforms/smoke"), /\b3 passed/);
});

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";

import { PLATFORM } from "@baton/sdk/internal";

import { POSIX } from "../../../test/platforms.ts";
import { PRIVATE_NODES, supportedNode } from "./supported-node.ts";

describe("supportedNode", () => {
  it("is the running Node when that is new enough", () => {
    assert.equal(supportedNode("22.19.0"), process.execPath);
  });

  const name = `${PLATFORM.nodePackage}-${PRIVATE_NODES.get(PLATFORM.nodePackage)?.version}`;
  for (const [what, npm, reason] of [
    ["npm fails", "echo ENOTFOUND >&2; exit 1", "ENOTFOUND"],
    [
      "the download differs",
      `for last; do :; done; echo other > "\${last#*=}/${name}.tgz"`,
      "wrong checksum",
    ],
  ]) {
    it(`names the Node to install and keeps nothing when ${what}`, POSIX, (t) => {
      const folder = mkdtempSync(join(tmpdir(), "baton-node-"));
      t.after(() => rmSync(folder, { recursive: true }));
      t.mock.method(process.stderr, "write", () => true);
      writeFileSync(join(folder, "npm"), `#!/bin/sh\n${npm}\n`, { mode: 0o755 });

      assert.throws(
        () => supportedNode("20.19.0", { PATH: folder, XDG_CACHE_HOME: folder }),
        new RegExp(`needs Node 22\\.19 or newer.*${reason}`, "s"),
      );
      assert.deepEqual(readdirSync(join(folder, "baton", name)), []);
    });
  }
});

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { it } from "node:test";

import { platformOf } from "@baton/sdk/internal";

import { PRIVATE_NODES } from "../../packages/server/src/base/node/supported-node.ts";
import { packagedNode } from "../../scripts/launch/platform.mjs";
import { isNewEnough } from "../../scripts/launch/runtime.mjs";

const { packages }: { packages: Record<string, Record<string, unknown>> } = JSON.parse(
  readFileSync(new URL("../../package-lock.json", import.meta.url), "utf8"),
);

for (const name of ["linux x64", "linux arm64", "darwin x64", "darwin arm64", "win32 x64"])
  it(`locks Node and PostgreSQL for ${name}, and installs them only there`, () => {
    const [os = "", cpu = ""] = name.split(" ");
    const { nodePackage, postgresPackage } = platformOf(os, cpu);
    const node = packagedNode({ os, cpu });
    const pinned = PRIVATE_NODES.get(nodePackage);

    assert.ok(isNewEnough(pinned?.version ?? ""));
    assert.equal(node.name, nodePackage);
    assert.partialDeepStrictEqual(packages[`node_modules/${nodePackage}`], {
      ...pinned,
      bin: { node: node.file },
    });
    for (const one of [nodePackage, postgresPackage]) {
      const locked = packages[`node_modules/${one}`] ?? {};
      assert.deepEqual([locked["os"], locked["cpu"], locked["optional"]].flat(), [os, cpu, true]);
      assert.match(String(locked["integrity"]), /^sha512-/);
    }
  });

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { it } from "node:test";

import { platformOf } from "@baton/sdk/internal";

import { nodeVersionProblem } from "../../packages/server/src/base/node/node-version.ts";
import nodes from "../../python/wheels/building/nodes.json" with { type: "json" };

const { packages }: { packages: Record<string, Record<string, unknown>> } = JSON.parse(
  readFileSync(new URL("../../package-lock.json", import.meta.url), "utf8"),
);

for (const name of ["linux x64", "linux arm64", "darwin x64", "darwin arm64", "win32 x64"])
  it(`locks PostgreSQL for ${name}, and installs it only there`, () => {
    const [os = "", cpu = ""] = name.split(" ");
    const locked = packages[`node_modules/${platformOf(os, cpu).postgresPackage}`] ?? {};

    assert.deepEqual([locked["os"], locked["cpu"], locked["optional"]].flat(), [os, cpu, true]);
    assert.match(String(locked["integrity"]), /^sha512-/);
  });

it("pins Nodes for the wheels that the server accepts", () => {
  for (const { version } of Object.values(nodes))
    assert.equal(nodeVersionProblem(version), undefined);
});

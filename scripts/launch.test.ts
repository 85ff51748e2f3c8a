import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { missingDependencies } from "./launch/dependencies.mjs";
import { aDirectory } from "./launch/test-directory.ts";

const LINUX = { os: "linux", cpu: "x64", libc: "glibc" };

describe("missingDependencies", () => {
  const a = { version: "1.0.0", integrity: "sha512-a" };
  const lock = (packages: object): object => ({ packages: { "": {}, ...packages } });

  it("finds nothing missing when the install matches the lock", () => {
    const root = aDirectory({
      "package-lock.json": lock({ "node_modules/a": a, "packages/x": { version: "1.0.0" } }),
      "node_modules/.package-lock.json": lock({ "node_modules/a": a }),
      "node_modules/a/package.json": {},
    });

    assert.deepEqual(missingDependencies(root, LINUX), []);
  });

  it("misses everything when an install was killed before npm wrote its record", () => {
    const root = aDirectory({
      "package-lock.json": lock({ "node_modules/a": a }),
      "node_modules/a/package.json": {},
    });

    assert.deepEqual(missingDependencies(root, LINUX), ["node_modules"]);
  });

  const differences = {
    "another version": { ...a, version: "1.0.1" },
    "other content of the same version": { ...a, integrity: "sha512-b" },
  };
  for (const [name, wanted] of Object.entries(differences)) {
    it(`misses a package of which the lock wants ${name}`, () => {
      const root = aDirectory({
        "package-lock.json": lock({ "node_modules/a": wanted }),
        "node_modules/.package-lock.json": lock({ "node_modules/a": a }),
        "node_modules/a/package.json": {},
      });

      assert.deepEqual(missingDependencies(root, LINUX), ["node_modules/a"]);
    });
  }

  it("misses a package whose folder was deleted", () => {
    const root = aDirectory({
      "package-lock.json": lock({ "node_modules/a": a }),
      "node_modules/.package-lock.json": lock({ "node_modules/a": a }),
    });

    assert.deepEqual(missingDependencies(root, LINUX), ["node_modules/a"]);
  });

  it("misses packages of this platform and not those of others", () => {
    const root = aDirectory({
      "package-lock.json": lock({
        "node_modules/p-linux": { ...a, optional: true, os: "linux", cpu: ["x64"] },
        "node_modules/p-musl": { ...a, optional: true, os: ["linux"], libc: ["musl"] },
        "node_modules/p-darwin": { ...a, optional: true, os: ["darwin"] },
        "node_modules/p-not-linux": { ...a, optional: true, os: ["!linux"] },
        "node_modules/p-any": { ...a, optional: true },
      }),
      "node_modules/.package-lock.json": lock({}),
    });

    assert.deepEqual(missingDependencies(root, LINUX), ["node_modules/p-linux"]);
  });
});

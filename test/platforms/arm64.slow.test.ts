import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { it } from "node:test";

import { installPackage } from "../../packages/server/test/install-package.ts";
import { lacksProgram } from "../debian-program.ts";
import { anArm64Node, ARM64_LIBRARIES } from "./emulators.ts";

const PACKAGES = ["libstdc++6-arm64-cross", "libatomic1-arm64-cross"];
const hasLibraries = (): boolean =>
  ["libstdc++.so.6", "libatomic.so.1"].every((one) => existsSync(`${ARM64_LIBRARIES}/lib/${one}`));
if (!hasLibraries()) installPackage(...PACKAGES);
const skip =
  lacksProgram("qemu-aarch64", "qemu-user") ||
  (!hasLibraries() && `libraries are missing: apt-get install ${PACKAGES.join(" ")}`);

it("passes the smoke test on Linux for ARM64, under QEMU", { skip }, async (t) => {
  const node = await anArm64Node(t);

  assert.match(await node("-p", "process.arch"), /^arm64/);
  // QEMU is slow, and this one case runs both Node and PostgreSQL.
  const flags = ["--conditions=source", "--test-name-pattern=embedBaton alone"];
  assert.match(await node(...flags, "test/platforms/smoke.slow.test.ts"), /✔ embedBaton alone/);
});

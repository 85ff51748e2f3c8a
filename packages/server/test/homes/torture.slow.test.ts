import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { it } from "node:test";

import { runCli } from "../cli.ts";
import { installPackage } from "../install-package.ts";
import { TORTURE_SEED } from "../seed.ts";

const HAPROXY = "/usr/sbin/haproxy";
if (!existsSync(HAPROXY)) installPackage("haproxy");
const skip = !existsSync(HAPROXY) && "HAProxy is not installed: apt-get install haproxy";

for (const fault of ["kill the first", "kill the second", "kill the standby", "misroute"])
  it(`two installations lose and double nothing: ${fault}`, { skip }, async (t) => {
    const flags = [
      "--installations=2",
      `--only=${fault}`,
      "--duration=5s",
      `--seed=${TORTURE_SEED}`,
    ];

    const { exitCode, stdout, stderr } = await runCli(t, ["torture", ...flags]);

    assert.equal(exitCode, 0, `${stderr}${stdout}`);
    assert.match(stderr, new RegExp(`${fault}.*a misrouted call is refused \\([1-9]`, "s"));
  });

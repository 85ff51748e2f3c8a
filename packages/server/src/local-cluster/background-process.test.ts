import assert from "node:assert/strict";
import { chmodSync, writeFileSync } from "node:fs";
import path from "node:path";
import { it } from "node:test";

import { aDirectory } from "../../test/a-directory.ts";
import { PLATFORMS, POSIX } from "../../test/platforms.ts";
import { pidInBackground, startInBackground, stopInBackground } from "./background-process.ts";

const POWERSHELL = "System32/WindowsPowerShell/v1.0/powershell.exe";
const STAND_IN = `#!/bin/sh
/bin/ps -ww -o command= -p "$(echo "$*" | sed 's/.*ProcessId=\\([0-9]*\\).*/\\1/')"`;

for (const [system, platform] of PLATFORMS)
  it(`stops its own process as on ${system}, and none that has a stale pid`, POSIX, async (t) => {
    const folder = aDirectory(t, { [POWERSHELL]: STAND_IN, "logs/worker-2.pid": "" });
    chmodSync(path.join(folder, POWERSHELL), 0o755);
    process.env["SystemRoot"] = folder;
    t.after(() => delete process.env["SystemRoot"]);
    const { pid } = await startInBackground(folder, {
      name: "worker-1",
      program: process.execPath,
      arguments: ["-e", "setTimeout(() => {}, 60_000)", "worker-1"],
      environment: {},
    });
    writeFileSync(path.join(folder, "logs/worker-2.pid"), `${pid}\n`);
    const kill = t.mock.method(process, "kill");

    assert.equal(await stopInBackground(folder, "worker-2", 60_000, platform), false);
    assert.equal(await pidInBackground(folder, "worker-1", platform), pid);
    assert.equal(await stopInBackground(folder, "worker-1", 60_000, platform), true);

    // Node on Windows throws for SIGCONT.
    const signals = kill.mock.calls.map((call) => call.arguments[1]).filter(Boolean);
    assert.deepEqual(signals, platform.hasSignals ? ["SIGTERM", "SIGCONT"] : ["SIGTERM"]);
  });

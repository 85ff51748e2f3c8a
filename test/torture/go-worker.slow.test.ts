/** `baton torture` with a fourth worker, which is written in Go. It shares the load's jobs with the others, and gets the same faults. */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { it } from "node:test";

import { runCli } from "../../packages/server/test/cli.ts";
import { sized, TORTURE_SEED } from "../../packages/server/test/seed.ts";
import { buildGoProgram, lacksGo } from "../go-environment.ts";

for (const [what, only] of [
  ["any faults", ""],
  ["faults of all workers", "all workers"],
])
  it(`a Go worker loses and doubles nothing under ${what}`, { skip: lacksGo() }, async (t) => {
    const races = mkdtempSync(path.join(os.tmpdir(), "baton-races-"));
    t.after(() => rmSync(races, { recursive: true }));
    const program = await buildGoProgram("./internal/conformance/torture", { race: true });
    const env = { BATON_TORTURE_WORKER_PROGRAM: program, GORACE: `log_path=${races}/race` };

    const { exitCode, stdout, stderr } = await runCli(
      t,
      [
        "torture",
        `--only=${only}`,
        `--duration=${sized({ usual: 40, full: 90 })}s`,
        "--rate=30",
        `--seed=${TORTURE_SEED}`,
      ],
      { env },
    );

    t.diagnostic(stderr + stdout);
    assert.equal(exitCode, 0, `${stderr}${stdout}`);
    assert.match(stdout, /Nothing was lost or duplicated/);
    assert.match(stderr, /The worker program has started [1-9][\d,]* attempts/);
    assert.deepEqual(
      readdirSync(races).map((name) => readFileSync(path.join(races, name), "utf8")),
      [],
    );
  });

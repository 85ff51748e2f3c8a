import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";

import { buildGoProgram, lacksGo } from "../go-environment.ts";
import { testWorkerProgram } from "./worker-program-tests.ts";

testWorkerProgram("Go", lacksGo(), async (t) => {
  const races = mkdtempSync(path.join(os.tmpdir(), "baton-races-"));
  t.after(() => {
    const reports = readdirSync(races).map((name) => readFileSync(path.join(races, name), "utf8"));
    rmSync(races, { recursive: true });
    assert.deepEqual(reports, []);
  });
  const program = await buildGoProgram("./internal/conformance/torture", { race: true });
  return { BATON_TORTURE_WORKER_PROGRAM: program, GORACE: `log_path=${races}/race` };
});

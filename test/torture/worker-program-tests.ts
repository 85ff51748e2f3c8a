/** `baton torture` with the worker program of another SDK. It shares the load's jobs, joins each herd, and gets the same faults. */
import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";

import { haproxyProgram } from "../../packages/torture/src/herd/haproxy.ts";
import { runCli } from "../../packages/server/test/cli.ts";
import { installPackage } from "../../packages/server/test/install-package.ts";
import { sized, TORTURE_SEED } from "../../packages/server/test/seed.ts";

export const BUSY_FAULTS: readonly string[] = [
  "kill all servers of busy workers behind HAProxy",
  "kill busy workers and stall the database again and again",
  "drain the only server of busy workers",
  "deploy a shorter timeout beside busy workers",
  "block the event loop of busy workers",
];

/** The flags for a single fault: the first begins within 3 s, and no second one fits. */
export const ONCE: readonly string[] = ["--overlap=1", "--duration=10s", "--rate=10"];

export function lacksProgramFor(fault: string): string | false {
  if (!fault.includes("HAProxy")) return false;
  if (haproxyProgram() === undefined) installPackage("haproxy");
  return haproxyProgram() === undefined && "haproxy is not installed";
}

/** @param prepare returns the environment that names the program */
export function testWorkerProgram(
  sdk: string,
  lack: string | false,
  prepare: (t: TestContext) => Promise<Readonly<Record<string, string>>>,
): void {
  const many = [`--duration=${sized({ usual: 40, full: 90 })}s`, "--rate=30"];
  for (const [what, only, flags] of [
    ["any faults", "", many],
    ["faults of all workers", "all workers", many],
    ...BUSY_FAULTS.map((fault) => [fault, fault, ONCE] as const),
  ] as const) {
    const skip = lack || lacksProgramFor(only);

    it(`a ${sdk} worker loses and doubles nothing: ${what}`, { skip }, async (t) => {
      const { exitCode, stdout, stderr } = await runCli(
        t,
        ["torture", `--only=${only}`, ...flags, `--seed=${TORTURE_SEED}`],
        { env: await prepare(t) },
      );

      t.diagnostic(stderr + stdout);
      assert.equal(exitCode, 0, `${stderr}${stdout}`);
      assert.match(stdout, /Nothing was lost or duplicated/);
      assert.match(stderr, /The worker program has started [1-9][\d,]* attempts/);
    });
  }
}

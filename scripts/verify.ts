/**
 * `npm run verify`: everything that must hold before a change is taken. All gates run, whatever fails; then the tests.
 * One line for each gate, what failed in full, and the totals of the tests last. Other arguments than those
 * below go to the tests.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { availableParallelism } from "node:os";
import { dirname, join } from "node:path";

import { Command } from "commander";

import { onParentExit } from "../packages/server/src/cli/run/parent.ts";
import { GATES, runGate, type Gate } from "./gates/gates.ts";
import { forbiddenSkips } from "./skips.ts";

interface Flags {
  readonly tests: boolean;
  readonly only?: string;
  readonly except?: readonly string[];
}

const root = dirname(import.meta.dirname);

const command = new Command("npm run verify --")
  .option("--no-tests", "only the gates")
  .option("--only <name>", "only the gates whose names start with this")
  .option("--except <name...>", "omit the gates whose names start with this")
  .allowUnknownOption()
  .allowExcessArguments()
  .parse();
const flags = command.opts<Flags>();

const gates = chooseGates(flags);
if (gates.length === 0) command.error("No gate has such a name.");
const failed = [
  ...(await runGates([...gates])),
  ...(flags.tests ? await runTests(command.args) : []),
];
if (failed.length > 0) {
  console.error(`\nverify failed: ${failed.join(", ")}`);
  process.exitCode = 1;
}

function chooseGates({ only = "", except = [] }: Flags): readonly Gate[] {
  return GATES.filter(
    ({ name }) => name.startsWith(only) && !except.some((start) => name.startsWith(start)),
  );
}

/** Runs the gates, as many at a time as there are cores; returns the names of those that failed. */
async function runGates(waiting: Gate[]): Promise<readonly string[]> {
  const failures: { readonly name: string; readonly output: string }[] = [];
  const work = async (): Promise<void> => {
    for (let gate = waiting.shift(); gate !== undefined; gate = waiting.shift()) {
      const startedAtMs = performance.now();
      const result = await runGate(root, gate);
      const skips = result.output.match(/^skipped .*/gim) ?? [];
      const forbidden = forbiddenSkips(skips);
      const isOk = result.isOk && forbidden.length === 0;
      const output = [result.output, ...forbidden].join("\n");
      const seconds = ((performance.now() - startedAtMs) / 1_000).toFixed(1);
      console.log(`${isOk ? "✔" : "✖"} ${gate.name} (${seconds} s)`);
      for (const line of skips) console.log(`  ${line}`);
      if (!isOk) failures.push({ name: gate.name, output });
    }
  };
  await Promise.all(Array.from({ length: Math.max(2, availableParallelism()) }, work));
  for (const { name, output } of failures) console.log(`\n✖ ${name}\n${output.trim()}`);
  return failures.map(({ name }) => name);
}

/** Runs the tests, which print for themselves and end by themselves when they are interrupted. */
async function runTests(args: readonly string[]): Promise<readonly string[]> {
  console.log("");
  const tests = fork(join(root, "scripts/test.ts"), args);
  // Ctrl-C reaches them without us; we wait until they have stopped PostgreSQL.
  process.on("SIGINT", () => undefined);
  for (const signal of ["SIGTERM", "SIGHUP"] as const) process.on(signal, () => tests.kill(signal));
  onParentExit(() => tests.kill("SIGTERM"));
  await once(tests, "exit");
  return tests.exitCode === 0 ? [] : ["tests"];
}

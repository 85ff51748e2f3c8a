/** `npm test`, `npm run test:slow` and `npm run test:long`, with one PostgreSQL for all files. See test/README.md. */
import { fork } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { availableParallelism } from "node:os";
import { dirname, join, relative } from "node:path";
import { Readable } from "node:stream";
import { finished } from "node:stream/promises";
import { run } from "node:test";
import { spec, type TestEvent } from "node:test/reporters";

import { Command } from "commander";

import { compileCacheDirectory } from "../packages/server/src/cli/run/compile-cache.ts";
import { onParentExit } from "../packages/server/src/cli/run/parent.ts";
import { TEST_POSTGRES } from "../packages/server/test/run-postgres.ts";
import { SEED } from "../packages/server/test/seed.ts";
import {
  selectionsOf,
  withSelectionFlags,
  type SelectionFlags,
} from "./selection/selection-flags.ts";
import { chooseFiles, isSlow, type Tier } from "./test-files.ts";
import { groupTests } from "./test-groups.ts";
import { TestReport } from "./test-report.ts";

const ROOT = dirname(import.meta.dirname);
/**
 * How long one test, one file and the whole run may take: hung tests must not hold a build for ever, and a machine that
 * is ten times as busy as usual must not fail one.
 */
const TIMEOUTS_MS = {
  fast: { test: 5 * 60_000, file: 15 * 60_000, run: 60 * 60_000 },
  slow: { test: 30 * 60_000, file: 31 * 60_000, run: 120 * 60_000 },
};
/** These load every processor for minutes. Others beside them would be measured by that load. */
const ALONE = [
  "test/torture/kill.test.ts",
  "test/deploy/image.slow.test.ts",
  "scripts/demo.slow.test.ts",
];
/**
 * More than the cores, because tests also wait; few enough for the connections of their PostgreSQL. Slow tests start servers and
 * browsers of their own.
 */
const PROCESSES = {
  fast: Math.min(availableParallelism() + 2, 8),
  slow: Math.min(availableParallelism() + 1, 8),
};
const EXIT_INTERRUPTED = 130;

interface Flags extends SelectionFlags {
  readonly name?: readonly string[];
  readonly slow?: boolean;
  readonly torture?: boolean;
  readonly long?: boolean;
  readonly rounds: number;
  readonly verbose?: boolean;
}

const command = withSelectionFlags(new Command("npm test --"))
  .argument(
    "[files...]",
    "files of either tier, folders or parts of paths (default: the fast tier)",
  )
  .option("--name <pattern>", "only tests whose names match; can be repeated", append)
  .option("--slow", "the slow tier: test/torture and *.slow.test.ts")
  .option("--torture", "both tiers")
  .option("--long", "the tests with generated inputs, with a new seed in each round")
  .option("--rounds <count>", "rounds of --long", Number, 10)
  .option("--verbose", "list every test, with its output")
  .parse();
const parts = command.args;
const options = command.opts<Flags>();
if (!Number.isSafeInteger(SEED)) command.error("BATON_TEST_SEED must be an integer.");
if (!Number.isInteger(options.rounds) || options.rounds < 1) {
  command.error("--rounds must be an integer of at least 1.");
}

const interrupt = new AbortController();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(signal, () => {
    // Asked a second time: at once. PostgreSQL is stopped by its holder, which sees us go.
    if (interrupt.signal.aborted) process.exit(EXIT_INTERRUPTED);
    interrupt.abort();
  });
}
onParentExit(() => interrupt.abort());
// `npm test | head`: nobody reads on.
process.stdout.on("error", () => interrupt.abort());

const candidates = chooseFiles(ROOT, tierOf(options), parts);
const selections = (await selectionsOf(ROOT, options)).filter((selection) =>
  selection.files.some((file) => candidates.includes(file)),
);
const omitted = selections.filter(({ isSelected }) => !isSelected);
const files = candidates.filter((file) => !omitted.some((one) => one.files.includes(file)));
for (const { text } of selections) console.log(text);
const pace = files.some(isSlow) ? "slow" : "fast";
const timeoutsMs = TIMEOUTS_MS[pace];
if (candidates.length === 0) {
  console.error(`No test file matches ${parts.join(" ")}.`);
  process.exitCode = 1;
} else if (files.length > 0) {
  process.exitCode = await runWithPostgres();
}

function append(pattern: string, before: readonly string[] = []): readonly string[] {
  return [...before, pattern];
}

function tierOf({ long, slow, torture }: Flags): Tier {
  if (long === true) return "seeded";
  if (slow === true) return "slow";
  return torture === true || parts.length > 0 ? "all" : "fast";
}

async function runWithPostgres(): Promise<number> {
  // Tests start many processes: compiled code that is kept saves a quarter of their work.
  process.env["NODE_COMPILE_CACHE"] ??= compileCacheDirectory();
  if (process.env[TEST_POSTGRES] !== undefined) return runRounds();
  const holder = fork(join(ROOT, "scripts/test-postgres.ts"), { detached: true });
  const exit = once(holder, "exit");
  const answer: unknown[] = await Promise.race([once(holder, "message"), exit]);
  if (holder.exitCode !== null) {
    console.error("PostgreSQL for the tests did not start; the reason is above.");
    return 1;
  }
  Object.assign(process.env, answer[0]);
  try {
    return await runRounds();
  } finally {
    holder.disconnect();
    await exit;
  }
}

/** Stops at the first round that fails. @returns the exit code */
async function runRounds(): Promise<number> {
  if (options.long !== true) return runFiles(SEED);
  // Ten rounds check a million workflows against the reference interpreter.
  process.env["BATON_TEST_CASES"] ??= "100000";
  process.env["BATON_TEST_SIZE"] ??= "full";
  for (let round = 0; round < options.rounds; round += 1) {
    const exitCode = await runFiles(randomInt(2 ** 31));
    if (exitCode !== 0) return exitCode;
  }
  return 0;
}

/** Runs the files and reports them. @returns the exit code */
async function runFiles(seed: number): Promise<number> {
  process.env["BATON_TEST_SEED"] = String(seed);
  console.log(`Running ${files.length} test ${files.length === 1 ? "file" : "files"}.`);
  const groups = groupTests(ROOT, files);
  const report = new TestReport(ROOT);
  const listing = Readable.from(runInTurn(groups.files, report)).compose(spec);
  // Not pipe(): it stops reading when the output breaks, and the run would never end.
  listing.on("data", (text: string) => options.verbose === true && process.stdout.write(text));
  await finished(listing).finally(() => groups.remove());
  if (interrupt.signal.aborted) {
    console.error("The tests were interrupted.");
    return EXIT_INTERRUPTED;
  }
  // Again, because the end of a long log is what people read.
  for (const { text } of omitted) console.log(text);
  return report.finish(options.name === undefined ? files : [], seed) ? 0 : 1;
}

/** Runs those that must be alone first, then all others, and gives what the runner tells of them. */
async function* runInTurn(all: readonly string[], report: TestReport): AsyncGenerator<TestEvent> {
  const preload = new URL(`./test-preload.ts?ms=${timeoutsMs.file}`, import.meta.url);
  const signal = AbortSignal.any([interrupt.signal, AbortSignal.timeout(timeoutsMs.run)]);
  const isAlone = (file: string): boolean => ALONE.includes(relative(ROOT, file));
  for (const [some, concurrency] of [
    [all.filter(isAlone), 1],
    [all.filter((file) => !isAlone(file)), PROCESSES[pace]],
  ] as const) {
    if (some.length === 0 || interrupt.signal.aborted) continue;
    const events: AsyncIterable<TestEvent> = run({
      cwd: ROOT,
      files: some.map((file) => relative(process.cwd(), file)),
      concurrency,
      timeout: timeoutsMs.test,
      execArgv: ["--conditions=source", "--import", preload.href],
      signal,
      ...(options.name !== undefined && { testNamePatterns: options.name }),
    });
    for await (const event of events) {
      if (!interrupt.signal.aborted) report.add(event);
      yield event;
    }
  }
}

/** `npm test`, `npm run test:slow` and `npm run test:long`. See test/README.md. */
import { fork } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { dirname, join } from "node:path";
import { Readable } from "node:stream";
import { spec, type TestEvent } from "node:test/reporters";

import { Command } from "commander";

import { compileCacheDirectory } from "../packages/server/src/cli/run/compile-cache.ts";
import { onParentExit } from "../packages/server/src/cli/run/parent.ts";
import { SEED } from "../packages/server/test/seed.ts";
import {
  filesToRun,
  selectionsOf,
  withSelectionFlags,
  type SelectionFlags,
} from "./selection/selection-flags.ts";
import { costliestFirst } from "./selection/split-files.ts";
import { chooseFiles, type Tier } from "./test-files.ts";
import { runInPool } from "./test-pool.ts";
import { TestReport } from "./test-report.ts";

const ROOT = dirname(import.meta.dirname);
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
const selections = await selectionsOf(ROOT, options);
const decisions = selections
  .filter(({ selected, omitted }) =>
    [...selected, ...omitted].some((file) => candidates.includes(file)),
  )
  .flatMap(({ lines }) => lines);
const files = filesToRun(candidates, selections, options.shard);
for (const line of decisions) console.log(line);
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
  const holder = fork(join(ROOT, "scripts/test-postgres.ts"), { detached: true });
  const exit = once(holder, "exit").then(() => {
    if (holder.exitCode !== 0)
      console.error("PostgreSQL for the tests failed; the reason is above.");
    interrupt.abort();
    return [];
  });
  const [environment]: unknown[] = await Promise.race([once(holder, "message"), exit]);
  Object.assign(process.env, environment);
  try {
    return await runRounds();
  } finally {
    if (holder.connected) holder.disconnect();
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
  const shard = options.shard && `, shard ${options.shard.number} of ${options.shard.count}`;
  console.log(
    `Running ${files.length} test ${files.length === 1 ? "file" : "files"}${shard ?? ""}.`,
  );
  const report = new TestReport(ROOT);
  await runInPool(costliestFirst(files), {
    root: ROOT,
    namePatterns: options.name,
    signal: interrupt.signal,
    read: (events, fileOf) => read(events, (event) => report.add(event, fileOf())),
    onCosts: (file, costs) => report.addCosts(file, costs),
  });
  if (interrupt.signal.aborted) {
    console.error("The tests were interrupted.");
    return EXIT_INTERRUPTED;
  }
  // Again, because the end of a long log is what people read.
  for (const line of decisions) if (line.startsWith("NOT RUN")) console.log(line);
  return report.finish(files, options.name !== undefined, seed) ? 0 : 1;
}

/** Hands on the events of one process, and lists them for `--verbose`. */
async function read(
  events: AsyncIterable<TestEvent>,
  add: (event: TestEvent) => void,
): Promise<void> {
  const listed = new Readable({ objectMode: true, read: () => undefined });
  // Not pipe(): it stops reading when the output breaks, and the run would never end.
  listed.compose(spec).on("data", (text: string) => process.stdout.write(text));
  for await (const event of events) {
    if (!interrupt.signal.aborted) add(event);
    if (options.verbose === true) listed.push(event);
  }
  listed.push(null);
}

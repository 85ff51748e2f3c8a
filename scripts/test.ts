/** `npm test`, `npm run test:slow` and `npm run test:long`. See test/README.md. */
import { fork } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { dirname, join } from "node:path";
import { Readable } from "node:stream";
import { spec, type TestEvent } from "node:test/reporters";

import { Command, InvalidArgumentError, Option } from "commander";

import { outputTo, relayOutput } from "../packages/server/src/base/host/detached-output.ts";
import { compileCacheDirectory } from "../packages/server/src/cli/run/compile-cache.ts";
import { onParentExit } from "../packages/server/src/cli/run/parent.ts";
import { SEED } from "../packages/server/test/seed.ts";
import { changedFiles } from "./selection/changed-files.ts";
import { readSuites } from "./selection/select-suites.ts";
import { isSeeded, testFiles, tierOf, TIERS, type Tier } from "./test-files.ts";
import { groupNameOf, groupsOf, shardOf, type Group, type Shard } from "./test-groups.ts";
import { runInPool } from "./test-pool.ts";
import { GroupReport, printTotals, printUnfinished } from "./test-report.ts";

const ROOT = dirname(import.meta.dirname);
const EXIT_INTERRUPTED = 130;
/** As for `timeout`. */
const EXIT_OUT_OF_TIME = 124;
const SHARDS_MAX = 1_000;

interface Flags {
  readonly name?: readonly string[];
  readonly ci?: boolean;
  readonly slow?: boolean;
  readonly all?: boolean;
  readonly since?: string;
  readonly shard?: Shard;
  readonly secondsMax?: number;
  readonly list?: boolean;
  readonly long?: boolean;
  readonly rounds: number;
  readonly verbose?: boolean;
}

const command = new Command("npm test --")
  .argument(
    "[files...]",
    "files of any tier, parts of paths, or groups such as fast:engine (default: the fast tier)",
  )
  .option("--name <pattern>", "only tests whose names match; can be repeated", append)
  .option("--ci", "the CI tier: *.ci.test.ts")
  .option("--slow", "the slow tier: *.slow.test.ts")
  .option("--all", "all three tiers")
  .addOption(new Option("--torture").implies({ all: true }).hideHelp())
  .option("--since <revision>", "all tiers, but only the slow files whose inputs have changed")
  .option("--shard <number/count>", "one of several equal parts, such as 2/8", parseShard)
  .option("--seconds-max <seconds>", "then stop, and name the unfinished files", Number)
  .option("--list", "print each file after its group, and run nothing")
  .option("--long", "the tests with generated inputs, with a new seed in each round")
  .option("--rounds <count>", "rounds of --long", Number, 10)
  .option("--verbose", "list every test, with its output")
  .parse();
const parts = command.args.map((part) => part.replaceAll("\\", "/").replace(/^\.\//, ""));
const options = command.opts<Flags>();
if (!Number.isSafeInteger(SEED)) command.error("BATON_TEST_SEED must be an integer.");
if (!Number.isInteger(options.rounds) || options.rounds < 1) {
  command.error("--rounds must be an integer of at least 1.");
}
if (!Number.isInteger(options.secondsMax ?? 0)) command.error("--seconds-max must be an integer.");

const interrupt = new AbortController();
if (options.secondsMax !== undefined)
  setTimeout(
    () => interrupt.abort(EXIT_OUT_OF_TIME),
    Math.max(0, options.secondsMax) * 1_000,
  ).unref();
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

const groups = shardOf(groupsOf(await chooseFiles()), options.shard ?? { number: 1, count: 1 });
if (options.list === true) {
  for (const { name, files } of groups) for (const file of files) console.log(`${name}\t${file}`);
} else if (groups.length === 0) {
  console.log("No test file is left for this shard or these changes.");
} else {
  process.exitCode = await runWithPostgres();
}

function append(pattern: string, before: readonly string[] = []): readonly string[] {
  return [...before, pattern];
}

function parseShard(text: string): Shard {
  const [, number = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(text)?.map(Number) ?? [];
  if (number >= 1 && number <= count && count <= SHARDS_MAX) return { number, count };
  throw new InvalidArgumentError(`Expected a shard from 1/N to N/N, with N at most ${SHARDS_MAX}.`);
}

function chooseTiers({ all, long, since, ...flags }: Flags): readonly Tier[] {
  const named = (["ci", "slow"] as const).filter((tier) => flags[tier]);
  if (all !== true && named.length > 0) return named;
  return all === true || long === true || since !== undefined || parts.length > 0
    ? TIERS
    : ["fast"];
}

async function chooseFiles(): Promise<readonly string[]> {
  const ofTiers = testFiles(ROOT)
    .filter((file) => chooseTiers(options).includes(tierOf(file)))
    .filter((file) => options.long !== true || isSeeded(ROOT, file));
  const matching = (part: string): readonly string[] => {
    const found = ofTiers.filter((file) => file.includes(part) || groupNameOf(file) === part);
    return found.length > 0 ? found : command.error(`No test file matches ${part}.`);
  };
  const files = parts.length === 0 ? ofTiers : [...new Set(parts.flatMap(matching))];
  if (options.since === undefined) return files;
  const changed = await changedFiles(ROOT, options.since).catch((error: unknown) =>
    command.error(String(error)),
  );
  const affected = readSuites(ROOT)(changed);
  return files.filter((file) => tierOf(file) !== "slow" || affected.includes(file));
}

async function runWithPostgres(): Promise<number> {
  // Tests start many processes: compiled code that is kept saves a quarter of their work.
  process.env["NODE_COMPILE_CACHE"] ??= compileCacheDirectory();
  const holder = fork(join(ROOT, "scripts/test-postgres.ts"), {
    detached: true,
    stdio: ["ignore", "ignore", outputTo(2), "ipc"],
  });
  relayOutput(holder.stderr, process.stderr);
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
  const { length } = groups.flatMap(({ files }) => files);
  console.log(`Running ${length} test ${length === 1 ? "file" : "files"}${shard ?? ""}.`);
  const startedAtMs = performance.now();
  const reports: GroupReport[] = [];
  await runInPool(groups, {
    root: ROOT,
    namePatterns: options.name ?? [],
    signal: interrupt.signal,
    read: async (group, events) => void reports.push(await read(group, events)),
  });
  if (!interrupt.signal.aborted)
    return printTotals(reports, performance.now() - startedAtMs) ? 0 : 1;
  if (!printUnfinished(groups, reports)) return 1;
  return interrupt.signal.reason === EXIT_OUT_OF_TIME ? EXIT_OUT_OF_TIME : EXIT_INTERRUPTED;
}

/** Reports the events of one process, and lists them for `--verbose`. */
async function read(group: Group, events: AsyncIterable<TestEvent>): Promise<GroupReport> {
  const report = new GroupReport(group);
  const listed = new Readable({ objectMode: true, read: () => undefined });
  // Not pipe(): it stops reading when the output breaks, and the run would never end.
  listed.compose(spec).on("data", (text: string) => process.stdout.write(text));
  for await (const event of events) {
    if (!interrupt.signal.aborted) report.add(event);
    if (options.verbose === true) listed.push(event);
  }
  listed.push(null);
  if (!interrupt.signal.aborted) report.end(options.name !== undefined);
  return report;
}

/** Runs each group of test files in a process of node:test. */
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { run } from "node:test";
import type { TestEvent } from "node:test/reporters";

import { KEEP_FREED_MEMORY } from "../packages/server/test/run-postgres.ts";
import { EXCLUSIVE, type Group } from "./test-groups.ts";

/** One more than there are cores, because many tests wait. With more, servers under test lose their leases for lack of CPU. */
const PROCESSES_AT_ONCE = Math.min(availableParallelism() + 1, 8);
/** A shared process runs much code briefly: the top tier of the compiler does not pay off, and a small heap is collected too often. */
const SHARED_FLAGS = ["--max-opt=2", "--min-semi-space-size=16", "--initial-old-space-size=768"];
/** A hung test must not hold a build for ever, and a busy machine must not fail one. */
const TIMEOUTS_MS = { sharedTest: 10 * 60_000, isolatedTest: 60 * 60_000, process: 65 * 60_000 };

export interface PoolOptions {
  readonly root: string;
  readonly namePatterns: readonly string[];
  readonly signal: AbortSignal;
  /** Takes the events of one process, up to its end. */
  readonly read: (group: Group, events: AsyncIterable<TestEvent>) => Promise<void>;
}

/** Starts the groups in their order, the exclusive ones first. */
export async function runInPool(groups: readonly Group[], options: PoolOptions): Promise<void> {
  const work = async (waiting: Iterable<Group>): Promise<void> => {
    for (const group of waiting)
      if (!options.signal.aborted) await options.read(group, start(group, options));
  };
  await work(groups.filter(({ name }) => EXCLUSIVE.includes(name)));
  const others = groups.filter(({ name }) => !EXCLUSIVE.includes(name)).values();
  await Promise.all(Array.from({ length: PROCESSES_AT_ONCE }, () => work(others)));
}

function start(
  { name, files }: Group,
  { root, namePatterns, signal }: PoolOptions,
): AsyncIterable<TestEvent> {
  const isShared = !files.includes(name);
  // A test's full name begins with the path of its file, which a pattern must not match.
  const afterPath = namePatterns.map(
    (pattern) => `\\.test\\.ts .*(?:${pattern.replace(/^\^/, "(?<= )")})`,
  );
  return run({
    files: [join(import.meta.dirname, "test-process.ts")],
    argv: files,
    cwd: root,
    execArgv: ["--conditions=source", ...(isShared ? SHARED_FLAGS : [])],
    env: { ...process.env, ...KEEP_FREED_MEMORY },
    timeout: isShared ? TIMEOUTS_MS.sharedTest : TIMEOUTS_MS.isolatedTest,
    signal: AbortSignal.any([signal, AbortSignal.timeout(TIMEOUTS_MS.process)]),
    ...(afterPath.length > 0 && { testNamePatterns: afterPath }),
  });
}

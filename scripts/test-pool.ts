/**
 * Runs test files in a pool of processes. A process takes the next file when it has finished one, and more files run side by side
 * while cores are idle, because many tests mostly wait.
 */
import { readFileSync } from "node:fs";
import { availableParallelism, cpus } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import type { Costs } from "../packages/server/test/cost.ts";
import { KEEP_FREED_MEMORY } from "../packages/server/test/run-postgres.ts";
import { BUDGET_SECONDS } from "./test-budgets.ts";
import { isSlow } from "./test-files.ts";
import { TestLinks, type ReadEvents, type TestProcess } from "./test-link.ts";

/** These load every core for minutes. Others beside them would be measured by that load. */
const ALONE = [
  "test/torture/kill.test.ts",
  "test/deploy/image.slow.test.ts",
  "scripts/demo.slow.test.ts",
];
/** Signs that a file changes or measures its process or its whole PostgreSQL, or has hooks that would apply to other files. */
const NEEDS_OWN_PROCESS =
  /^process\.env\[.*\] = |process\.(chdir|umask|memoryUsage|threadCpuUsage)|loadTasks|OTEL_|new Vacuumer|^(before|after)(Each)?\(|^const .* = suiteCleanup/m;
/** Files that run at a time: always `least`, and up to `most` while cores are idle. */
const FILES_AT_ONCE = {
  least: Math.min(availableParallelism() + 1, 8),
  most: Math.min(availableParallelism() * 3, 12),
};
const IDLE_SAMPLE_MS = 1_000;
const IDLE_SHARE_MIN = 0.15;
/** A shared process runs much code briefly: the top tier of the compiler does not pay off, and a small heap is collected too often. */
const V8_FLAGS = ["--max-opt=2", "--min-semi-space-size=16", "--initial-old-space-size=768"];
/**
 * How long one test, one file and the whole run may take: hung tests must not hold a build for ever, and a machine that
 * is ten times as busy as usual must not fail one.
 */
const TIMEOUTS_MS = {
  fast: { test: 5 * 60_000, file: 15 * 60_000, run: 60 * 60_000 },
  slow: { test: 30 * 60_000, file: 31 * 60_000, run: 120 * 60_000 },
};

export interface PoolOptions {
  readonly root: string;
  readonly namePatterns: readonly string[] | undefined;
  readonly signal: AbortSignal;
  readonly read: ReadEvents;
  /** Called for each file that has run to its end. */
  readonly onCosts: (file: string, costs: Costs) => void;
}

/** @param files relative to the root, the costliest first */
export async function runInPool(files: readonly string[], options: PoolOptions): Promise<void> {
  const timeoutsMs = TIMEOUTS_MS[files.some(isSlow) ? "slow" : "fast"];
  const signal = AbortSignal.any([options.signal, AbortSignal.timeout(timeoutsMs.run)]);
  await using links = await TestLinks.open();
  using pool = new Pool(links, { ...options, signal }, timeoutsMs);
  for (const file of files)
    if (ALONE.includes(file) && !signal.aborted) await pool.runOneOf([file]);

  const waiting = files.filter((file) => !ALONE.includes(file));
  const running = new Set<Promise<void>>();
  const cores = new Cores();
  while (waiting.length > 0 && !signal.aborted) {
    if (running.size < (cores.wereIdle() ? FILES_AT_ONCE.most : FILES_AT_ONCE.least)) {
      const end: Promise<void> = pool.runOneOf(waiting).finally(() => running.delete(end));
      running.add(end);
    } else {
      await Promise.race([...running, sleep(IDLE_SAMPLE_MS, undefined, { ref: false })]);
    }
  }
  await Promise.all(running);
}

class Pool implements Disposable {
  readonly #links: TestLinks;
  readonly #options: PoolOptions;
  readonly #timeoutsMs: typeof TIMEOUTS_MS.fast;
  readonly #free: TestProcess[] = [];
  /** Of the file that each process runs, or ran last. */
  readonly #areas = new Map<TestProcess, string>();

  constructor(links: TestLinks, options: PoolOptions, timeoutsMs: typeof TIMEOUTS_MS.fast) {
    this.#links = links;
    this.#options = options;
    this.#timeoutsMs = timeoutsMs;
  }

  /** Takes a file out of the list, and runs it. */
  async runOneOf(waiting: string[]): Promise<void> {
    const [file = ""] = waiting.splice(this.#placeOfNext(waiting), 1);
    const isShared = !NEEDS_OWN_PROCESS.test(readFileSync(join(this.#options.root, file), "utf8"));
    const one = isShared ? (this.#free.pop() ?? this.#start(V8_FLAGS)) : this.#start([]);
    this.#areas.set(one, areaOf(file));
    const costs = await one.run({ file, timeoutMs: this.#timeoutsMs.file });
    if (costs !== undefined) this.#options.onCosts(file, costs);
    if (costs !== undefined && isShared) return void this.#free.push(one);
    this.#areas.delete(one);
    one.end();
  }

  [Symbol.dispose](): void {
    for (const one of this.#free) one.end();
  }

  /** Costly files first. Then a process stays in its area, whose code it has loaded and compiled, or begins one that no other has. */
  #placeOfNext(waiting: readonly string[]): number {
    if (Object.hasOwn(BUDGET_SECONDS, waiting[0] ?? "")) return 0;
    const next = this.#free.at(-1);
    const own = next && this.#areas.get(next);
    const taken = new Set(this.#areas.values());
    const inOwn = waiting.findIndex((file) => areaOf(file) === own);
    const inUntaken = waiting.findIndex((file) => !taken.has(areaOf(file)));
    return [inOwn, inUntaken].find((place) => place >= 0) ?? 0;
  }

  #start(flags: readonly string[]): TestProcess {
    const { root, namePatterns, signal, read } = this.#options;
    const options = {
      cwd: root,
      execArgv: ["--conditions=source", ...flags],
      env: { ...process.env, ...KEEP_FREED_MEMORY },
      timeout: this.#timeoutsMs.test,
      signal,
      ...(namePatterns !== undefined && { testNamePatterns: namePatterns }),
    };
    return this.#links.start(options, read);
  }
}

/** Example: `compat` for all in the server's `src/compat` and `test/compat`, and `sdk` for the whole SDK. */
function areaOf(file: string): string {
  return /^(?:packages\/(?:server\/\w+\/)?)?(\w+)\//.exec(file)?.[1] ?? "";
}

class Cores {
  #last = readCores();

  /** Whether they were idle lately. True at most once in a sample, so that one more file starts and shows its load. */
  wereIdle(): boolean {
    if (performance.now() - this.#last.atMs < IDLE_SAMPLE_MS) return false;
    const before = this.#last;
    this.#last = readCores();
    return this.#last.idleMs - before.idleMs > IDLE_SHARE_MIN * (this.#last.atMs - before.atMs);
  }
}

/** `idleMs`: of an average core. */
function readCores(): { readonly atMs: number; readonly idleMs: number } {
  const all = cpus();
  const idleMs = all.reduce((sum, { times }) => sum + times.idle, 0) / all.length;
  return { atMs: performance.now(), idleMs };
}

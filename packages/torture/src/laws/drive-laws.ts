/** Runs generated scenarios of ordered jobs, batches and app events, while workers with old and new code come and go. */
import { setTimeout as sleep } from "node:timers/promises";

import { createWorker, type Worker } from "@baton/sdk";

import type { ModelRunsOptions } from "../model-runs.ts";
import { check, type Law } from "./check.ts";
import { drivePosted, driveRuns } from "./drive-events.ts";
import { driveJobs } from "./drive-jobs.ts";
import { lawCode } from "./handlers.ts";
import { AUDIT_TASK, BOOKING, DEPLOYED_SLOTS, FEED, pick, SHAPES } from "./plan.ts";
import { Scenario } from "./scenario.ts";

export interface LawOptions extends ModelRunsOptions {
  /** For the workers that it deploys. Others with {@link lawCode} must run too. */
  readonly address: string;
}

export interface LawVerdict {
  readonly violations: string[];
  /** How many cases each law was checked in. */
  readonly checkCounts: Map<Law, number>;
}

type Drive = (scenario: Scenario) => Promise<void>;

const STARTS = ["event", "quarantine", "race", "sequence", "call"] as const;
/** Jobs and events take turns, so that a short run has both. */
const DRIVES = SHAPES.flatMap((shape, index): Drive[] => {
  const start = STARTS[index - 1];
  return [
    (scenario) => driveJobs(scenario, shape),
    start === undefined ? drivePosted : (scenario) => driveRuns(scenario, start),
  ];
});
/** Of one scenario. The others mostly follow from these. */
const VIOLATIONS_MAX = 3;
const EMPTY_QUEUE = "torture-empty";
const quiet = (): void => undefined;
const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };

export async function driveLaws(options: LawOptions): Promise<LawVerdict> {
  const { concurrency, hasMore, signal } = options;
  const verdict: LawVerdict = { violations: [], checkCounts: new Map() };
  const run = async (number: number, drive: Drive): Promise<void> => {
    const scenario = new Scenario(options, number);
    const found: string[] = [];
    await drive(scenario).catch((error: unknown) => {
      found.push(signal.aborted ? `timed out waiting for ${scenario.awaited}` : String(error));
    });
    for (const { law, violation } of scenario.checks) {
      verdict.checkCounts.set(law, (verdict.checkCounts.get(law) ?? 0) + 1);
      if (violation !== undefined) found.push(`${law}: ${violation}`);
    }
    for (const text of found.slice(0, VIOLATIONS_MAX))
      verdict.violations.push(`${text} (${scenario.name})`);
  };
  let count = 0;
  const runAll = async (): Promise<void> => {
    while (hasMore(count) && !signal.aborted) {
      const number = count++;
      await run(number, DRIVES[number % DRIVES.length] ?? drivePosted);
    }
  };
  await run(-1, async (scenario) => {
    // The laws hold once a worker with the declarations has started.
    await (await deploy(scenario, options, { worker: "first", isOld: false })).stop();
    const over = new AbortController();
    const all = Promise.all(Array.from({ length: concurrency }, runAll)).then(() => over.abort());
    try {
      await redeploy(scenario, options, over.signal);
    } finally {
      await all;
    }
  });
  return verdict;
}

async function redeploy(scenario: Scenario, options: LawOptions, over: AbortSignal): Promise<void> {
  const { client, random, checks } = scenario;
  for (let number = 0; !over.aborted; number += 1) {
    const isOld = number % 2 === 0;
    // A fault can end all other workers. If only old code ran, its manifest would rightly end the orders and subscriptions that the laws
    // are about. So a worker of the current code stays beside it, and takes no jobs.
    const keeper = isOld
      ? await deploy(scenario, options, { worker: "keeper", isOld: false, queues: [EMPTY_QUEUE] })
      : undefined;
    const worker = await deploy(scenario, options, { worker: `deployment-${number}`, isOld });
    await sleep(pick(random, [500, 1_000, 2_500]), undefined, { signal: over }).catch(quiet);
    await worker.stop();
    await keeper?.stop();
    if (!isOld) continue;
    const left = await scenario.insist(() => client.appEvents.subscriptions());
    for (const target of [FEED.name, AUDIT_TASK, BOOKING]) {
      const isKept = left.some(
        ({ action, task, workflow }) => action === "start" && (task ?? workflow) === target,
      );
      checks.push(check("app-events 10", isKept, `old code has unsubscribed ${target}`));
    }
  }
}

function deploy(
  scenario: Scenario,
  { address, directory, signal }: LawOptions,
  {
    queues,
    ...code
  }: { readonly worker: string; readonly isOld: boolean; readonly queues?: readonly string[] },
): Promise<Worker> {
  return scenario.until("a worker's start", async () => {
    const settings = { address, logger, queues, slots: DEPLOYED_SLOTS };
    const worker = createWorker({ ...lawCode({ directory, ...code }), ...settings });
    const stop = (): void => void worker.stop();
    signal.addEventListener("abort", stop);
    try {
      await worker.start();
      return worker;
    } catch (error) {
      await worker.stop();
      throw error;
    } finally {
      signal.removeEventListener("abort", stop);
    }
  });
}

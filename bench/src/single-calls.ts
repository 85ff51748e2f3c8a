/** Loads of one awaited call a job, for a worker whose only setting is to run 10 jobs at a time. */
import type { Numbers } from "./messages.ts";
import { rowSecondsOf, shownSpeed, startMeter, type Speed } from "./meter.ts";
import type { Stage } from "./parties.ts";
import { CPU_TIME, type Turn } from "./scenario.ts";

export const SLOTS = 10;
export const CALLERS = 64;

/** Submits so many `jobs`, or for so many `seconds`, and waits until all are durably finished. */
export async function complete(stage: Stage, numbers: Numbers): Promise<Speed> {
  const { ranCount } = stage.crew;
  const end = await startMeter(stage);
  const lists = await stage.load.ask("singles", { concurrency: CALLERS, ...numbers });
  const jobs = lists.get("calledUs")?.length ?? 0;
  await stage.crew.finished(ranCount + jobs);
  return end(jobs);
}

/**
 * Starts the worker, and records the rates with 64 callers and with one, each after as long a warm-up.
 * The first warm-up is recorded too: it shows the speed of processes that have just started.
 */
export async function measureCallers(turn: Turn, stage: Stage, row?: string): Promise<void> {
  await stage.crew.program.ask("start", { slots: SLOTS });
  for (const concurrency of [CALLERS, 1]) {
    const name = `completed, ${concurrency === 1 ? "one caller" : `${concurrency} callers`}`;
    const numbers = { concurrency, seconds: rowSecondsOf(turn) * 1.5 };
    const warmUp = await complete(stage, numbers);
    const speed = await complete(stage, numbers);
    turn.record({ name, unit: "jobs/s" }, speed.jobsPerSecond, row);
    if (concurrency === CALLERS)
      turn.record({ name: `${name}, first seconds`, unit: "jobs/s" }, warmUp.jobsPerSecond, row);
    turn.say(`${row ?? ""} ${name}: ${shownSpeed(speed)}`.trim());
    const cpuUs = Object.values(speed.cpuUs).reduce((sum, part) => sum + part, 0);
    if (cpuUs > 0 && concurrency === CALLERS) turn.record(CPU_TIME, cpuUs, row);
  }
}

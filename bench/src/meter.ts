/** What a stretch of work cost: time, everybody's CPU, and how much of the machine the host gave to others meanwhile. */
import {
  cpuSince,
  cpuUsed,
  machineTime,
  stolenSince,
  type CpuSeconds,
  type Watched,
} from "./cpu.ts";
import { CPU_TIME, THROUGHPUT, type Turn } from "./scenario.ts";

/** How fast jobs ran, and at what cost: the second depends less on what else the host does. */
export interface Speed {
  readonly jobsPerSecond: number;
  /** Microseconds of CPU a job, by what used them. */
  readonly cpuUs: CpuSeconds;
  /** Of the machine's time, 0 to 1. */
  readonly stolenShare: number;
}

/** Begins to measure. @returns what ends it, told how many jobs ran */
export async function startMeter(stage: Watched): Promise<(jobs: number) => Promise<Speed>> {
  const [cpuBefore, machineBefore] = await Promise.all([cpuUsed(stage), machineTime()]);
  const startMs = performance.now();
  return async (jobs) => {
    const seconds = (performance.now() - startMs) / 1_000;
    const cpu = await cpuSince(stage, cpuBefore);
    return {
      jobsPerSecond: jobs / seconds,
      cpuUs: Object.fromEntries(
        Object.entries(cpu).map(([name, used]) => [name, (used * 1e6) / jobs]),
      ),
      stolenShare: await stolenSince(machineBefore),
    };
  };
}

/** Duration of a measurement that is bounded by time: a second for each 100,000 of `--jobs`. */
export function rowSecondsOf({ options }: Turn): number {
  return options.jobs / 100_000;
}

/** Runs growing batches for about `seconds` in all, which warms a system up. @returns the speed of the last one */
export async function warmUpFor(
  seconds: number,
  run: (count: number) => Promise<Speed>,
): Promise<Speed> {
  const endMs = performance.now() + seconds * 1_000;
  for (let count = 100; ;) {
    const speed = await run(count);
    const fitting = Math.ceil((speed.jobsPerSecond * (endMs - performance.now())) / 1_000);
    if (fitting < count / 2) return speed;
    count = Math.min(count * 4, fitting);
  }
}

/** @param row what was measured, where that is not simply the system */
export function recordSpeed(turn: Turn, { jobsPerSecond, cpuUs }: Speed, row?: string): void {
  turn.record(THROUGHPUT, jobsPerSecond, row);
  const total = Object.values(cpuUs).reduce((sum, part) => sum + part, 0);
  // Only Linux tells.
  if (total === 0) return;
  turn.record(CPU_TIME, total, row);
  if (turn.options.baseline !== undefined) recordCpuParts(turn, cpuUs, row);
}

/** Records the CPU time a job of each process. */
export function recordCpuParts(turn: Turn, cpuUs: CpuSeconds, row?: string): void {
  for (const [name, us] of Object.entries(cpuUs)) {
    turn.record({ ...CPU_TIME, name: `CPU of ${name}` }, us, row);
  }
}

/** One line for who waits. */
export function shownSpeed({ jobsPerSecond, cpuUs, stolenShare }: Speed, item = "job"): string {
  const parts = Object.entries(cpuUs).map(([name, us]) => `${name} ${Math.round(us)}`);
  const stolen = `${Math.round(stolenShare * 100)} % of the machine stolen`;
  return `${Math.round(jobsPerSecond)} ${item}s/s; CPU µs a ${item}: ${parts.join(", ")}; ${stolen}`;
}

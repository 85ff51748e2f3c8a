/** Code as a README shows it: one awaited call a job, and a worker whose only setting is to run 10 jobs at a time. */
import type { Numbers } from "../messages.ts";
import { rowSecondsOf, shownSpeed, startMeter, type Speed } from "../meter.ts";
import { openStage, type Stage } from "../parties.ts";
import type { Scenario, Turn } from "../scenario.ts";
import { CALLERS, complete, measureCallers } from "../single-calls.ts";
import { largest, percentile } from "../statistics.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";
import { BULLMQ_POSTGRES } from "../systems/bullmq-postgres.ts";
import { BULLMQ_REDIS, BULLMQ_REDIS_ALWAYS } from "../systems/bullmq-redis.ts";
import { FLOOR } from "../systems/floor.ts";
import { GRAPHILE_WORKER } from "../systems/graphile-worker.ts";

/** Calls a second where a delay is measured: each finds the system idle. */
const LONE_PER_SECOND = 100;
/** Five slow jobs, which take half of the slots. */
const MIX = { jobs: 1_000, concurrency: CALLERS, sleepMs: 1, slowEvery: 200, slowMs: 5_000 };

export const DEFAULTS: Scenario = {
  name: "defaults",
  summary: "one call a job, and a worker that runs 10 at a time and has no other setting",
  systems: [
    BATON_SYSTEM,
    FLOOR,
    GRAPHILE_WORKER,
    BULLMQ_POSTGRES,
    BULLMQ_REDIS_ALWAYS,
    BULLMQ_REDIS,
  ],
  quickSystems: [BATON_SYSTEM],
  roundsDefault: 3,
  async run(turn) {
    await using stage = await openStage(turn);
    const seconds = rowSecondsOf(turn);
    const record = (name: string, speed: Speed): void => {
      turn.record({ name, unit: "jobs/s" }, speed.jobsPerSecond);
      turn.say(`${name}: ${shownSpeed(speed)}`);
    };
    await measureCallers(turn, stage);
    await measureDelays(turn, stage, "call to handler start");
    const sleeping = { jobs: Math.ceil(400 * seconds), sleepMs: 20 };
    record("completed, handlers of 20 ms", await complete(stage, sleeping));
    if (!turn.options.isQuick) await measureMix(turn, stage);

    await stage.crew.program.ask("halt");
    record("submitted, one caller", await submit(stage, { seconds, concurrency: 1 }));
    record("submitted, 64 callers", await submit(stage, { seconds, concurrency: CALLERS }));
  },
};

async function submit(stage: Stage, numbers: Numbers): Promise<Speed> {
  const end = await startMeter(stage);
  const lists = await stage.load.ask("singles", numbers);
  return end(lists.get("calledUs")?.length ?? Number.NaN);
}

/** A burst of short jobs with slow ones among them, and then lone short jobs while the slow ones run. */
async function measureMix(turn: Turn, stage: Stage): Promise<void> {
  const { calledUs, startUs } = await startTimes(stage, MIX);
  const seconds = (largest(startUs) - (calledUs[0] ?? Number.NaN)) / 1e6;
  turn.record({ name: "1 ms and 5 s, started", unit: "jobs/s" }, MIX.jobs / seconds);
  await measureDelays(turn, stage, "1 ms and 5 s, wait of a short job", MIX.sleepMs);
  await stage.crew.finished(stage.crew.ranCount);
}

async function measureDelays(turn: Turn, stage: Stage, name: string, sleepMs = 0): Promise<void> {
  // The slow jobs of the mix must outlast it.
  const jobs = Math.ceil(LONE_PER_SECOND * Math.min(2, rowSecondsOf(turn) * 1.5));
  const paced = { jobs, sleepMs, perSecond: LONE_PER_SECOND };
  const { calledUs, startUs } = await startTimes(stage, paced);
  const delaysMs = startUs.map((us, n) => (us - (calledUs[n] ?? Number.NaN)) / 1_000);
  for (const percent of [50, 99]) {
    const figure = { name: `${name}, p${percent}`, unit: "ms", isLessBetter: true };
    turn.record(figure, percentile(delaysMs, percent));
  }
}

/** Submits jobs, and waits until all of their handlers have started. */
async function startTimes({ load, crew }: Stage, numbers: Numbers & { jobs: number }) {
  const count = crew.ranCount + numbers.jobs;
  await crew.program.ask("watch", { jobs: numbers.jobs });
  const sent = await load.ask("singles", numbers);
  await crew.started(count);
  const started = await crew.program.ask("starts");
  const none = new Float64Array(0);
  return { calledUs: sent.get("calledUs") ?? none, startUs: started.get("startUs") ?? none };
}

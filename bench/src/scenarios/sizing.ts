import pg from "pg";

import { recordCpuParts, startMeter } from "../meter.ts";
import { openStage, type Stage } from "../parties.ts";
import type { Scenario, Turn } from "../scenario.ts";
import { SYSTEMS } from "../systems/all.ts";
import { jobsOf, startCrew, submit } from "../throughput.ts";

const STEADY_SECONDS = 20;
/** PostgreSQL compresses larger rows, and the padding of inputs would shrink to nothing. */
const INPUT_BYTES = 1_024;

/** Submits jobs. @returns how many */
type Load = (turn: Turn, stage: Stage) => Promise<number>;

const LOADS: Readonly<Record<string, Load>> = {
  "100 jobs/s": steady(100),
  "1,000 jobs/s": steady(1_000),
  bulk: bulk(0),
  "bulk, 1 KiB": bulk(INPUT_BYTES),
};

export const SIZING: Scenario = {
  name: "sizing",
  summary: "CPU, WAL and history a job, at steady rates and in bulk",
  systems: SYSTEMS.slice(0, 1),
  roundsDefault: 3,
  async run(turn) {
    for (const [row, load] of Object.entries(LOADS)) {
      await using stage = await openStage(turn);
      const runJobs = async (): Promise<number> => {
        const ranCount = stage.crew.ranCount;
        const jobs = await load(turn, stage);
        await stage.crew.finished(ranCount + jobs);
        return jobs;
      };
      await startCrew(stage);
      await runJobs();
      await turn.house.checkpoint();
      const before = await writtenBytes(stage);
      const end = await startMeter(stage);

      const jobs = await runJobs();

      recordCpuParts(turn, (await end(jobs)).cpuUs, row);
      const after = await writtenBytes(stage);
      for (const name of ["WAL", "history"] as const) {
        const figure = { name, unit: "bytes a job", isLessBetter: true };
        turn.record(figure, (after[name] - before[name]) / jobs, row);
      }
    }
  },
};

function steady(perSecond: number): Load {
  return async ({ options: { minutes } }, stage) => {
    const seconds = minutes === undefined ? STEADY_SECONDS : Math.ceil(minutes * 60);
    await stage.load.ask("pace", { perSecond, seconds });
    return perSecond * seconds;
  };
}

function bulk(bytes: number): Load {
  return async (turn, stage) => {
    await submit(turn, stage, { jobs: jobsOf(turn), bytes });
    return jobsOf(turn);
  };
}

async function writtenBytes({ site }: Stage): Promise<Readonly<Record<"WAL" | "history", number>>> {
  const client = new pg.Client({ connectionString: site.baton?.databaseUrl });
  await client.connect();
  try {
    // All history is in partitions.
    const { rows } = await client.query<{ wal: string; history: string }>(`
      select pg_current_wal_insert_lsn() - '0/0' as wal, sum(pg_total_relation_size(oid)) as history
        from pg_class
       where relispartition and relkind = 'r'`);
    return { WAL: Number(rows[0]?.wal), history: Number(rows[0]?.history) };
  } finally {
    await client.end();
  }
}

/** What the same searches, lists and charts cost the primary, without and with a standby. */
import { join } from "node:path";

import { socketUrlOf } from "../../../packages/server/src/db/embedded/answering.ts";
import { startEmbeddedPostgres } from "../../../packages/server/src/db/embedded/embedded.ts";
import {
  connected,
  REPLICATION_SETTINGS,
  startStandby,
} from "../../../packages/server/src/db/embedded/standby.ts";
import { familyCpuSeconds } from "../cpu.ts";
import { openStage } from "../parties.ts";
import type { Scenario } from "../scenario.ts";
import { startServer } from "../systems/baton-server.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";
import { FIRST_ORDER, writeOrders } from "./search.ts";

const READERS = 4;
/** Of each reader through all requests. */
const PASSES = 10;

/** A week of five queues. */
const MINUTES = `
  insert into baton.job_minute (namespace_id, minute, queue, submitted_count, succeeded_count, dead_count, cancelled_count)
  select id, date_trunc('minute', now()) - age * interval '1 minute', 'queue-' || queue, 2, 2, 0, 0
    from baton.namespace, generate_series(1, 7 * 24 * 60 - 60) as age, generate_series(1, 5) as queue`;

const requestsFor = (order: number): readonly string[] => [
  `search?q=${order}`,
  `search?q=input.orderId=${order}`,
  "search?q=customer",
  "jobs?limit=50",
  `jobs?tag=order:${order}`,
  "jobs/count?quick=true",
  "jobs/history?after=1h",
  "jobs/history?after=24h",
  "jobs/history?after=7d",
  "queues",
];

export const READ_REPLICA: Scenario = {
  name: "read-replica",
  summary: "the primary's CPU time for searches, lists and charts, without and with a standby",
  systems: [BATON_SYSTEM],
  roundsDefault: 1,
  async run(turn) {
    await using stack = new AsyncDisposableStack();
    const directory = await turn.house.createDirectory("replica");
    const at = (name: string) => ({
      dataDirectory: join(directory, name),
      settings: { ...REPLICATION_SETTINGS, hot_standby_feedback: "on" },
    });
    // The house's PostgreSQL writes too little WAL for a standby.
    const primary = await startEmbeddedPostgres(at("primary"));
    stack.defer(() => primary.stop());
    const url = socketUrlOf(primary.connection);
    const { jobs } = turn.options;
    {
      const house = { ...turn.house, createDatabase: () => Promise.resolve(url) };
      await using stage = await openStage({ ...turn, house });
      await writeOrders(turn, stage, jobs);
    }
    await connected(primary, async (client) => {
      for (const text of [MINUTES, "vacuum analyze", "checkpoint"]) await client.query(text);
    });

    const measure = async (row: string, readUrl = ""): Promise<number> => {
      await using server = await startServer({
        DATABASE_URL: url,
        BATON_READ_DATABASE_URL: readUrl,
      });
      await load(server.origin, jobs, 1);
      const [before, startMs] = [await familyCpuSeconds(primary.pid), performance.now()];
      const count = await load(server.origin, jobs, PASSES);
      const waitMs = ((performance.now() - startMs) * READERS) / count;
      const cpuMs = (((await familyCpuSeconds(primary.pid)) - before) * 1_000) / count;
      turn.record({ name: "primary's CPU", unit: "ms a request", isLessBetter: true }, cpuMs, row);
      turn.record({ name: "mean latency", unit: "ms", isLessBetter: true }, waitMs, row);
      return cpuMs;
    };
    const aloneMs = await measure("without a standby");
    const standby = await startStandby(primary, at("primary").dataDirectory, at("standby"));
    stack.defer(() => standby.stop());
    const row = "with a standby";
    const leftMs = await measure(row, socketUrlOf(standby.connection));
    turn.record(
      { name: "share left", unit: "%", isLessBetter: true },
      (100 * leftMs) / aloneMs,
      row,
    );
  },
};

/** @returns the number of requests */
async function load(origin: string, jobs: number, passes: number): Promise<number> {
  const paths = Array.from({ length: READERS * passes }, (_, index) =>
    requestsFor(FIRST_ORDER + Math.ceil((jobs * (index + 1)) / (READERS * passes))),
  ).flat();
  const left = paths.values();
  const read = async (): Promise<void> => {
    for (const path of left) {
      const response = await fetch(`${origin}/api/v1/${path}`);
      const text = await response.text();
      if (!response.ok) throw new Error(`${path}: ${text}`);
    }
  };
  await Promise.all(Array.from({ length: READERS }, read));
  return paths.length;
}

/** One order among many finished jobs, over REST. */
import { setTimeout as sleep } from "node:timers/promises";

import pg from "pg";

import { writeHistory } from "../finished-jobs.ts";
import { openStage, type Stage } from "../parties.ts";
import type { Scenario, Turn } from "../scenario.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";
import { startCrew, submit } from "../throughput.ts";

/** Of `--jobs`: 1 M finished ones by default. */
const FINISHED_TIMES = 10;
const MODEL_JOBS = 1_000;
const REPEATS = 5;
export const FIRST_ORDER = 50_000_000;

/** 220 bytes, with an order number, an address and a UUID that no other job has. */
const ORDERS = {
  input: `json_build_object('orderId', ${FIRST_ORDER} + number, 'customer', 'buyer' || number || '@example.com',
    'amount', number % 9973, 'items', json_build_array(json_build_object('sku', 'SKU-' || number % 997, 'count', 2)))::text`,
  tags: `array['order:' || ${FIRST_ORDER} + number]`,
  result: "json_build_object('payment', gen_random_uuid())::text",
};

const QUERIES = {
  "oldest order": `${FIRST_ORDER + 1}`,
  "oldest order, by path": `input.orderId=${FIRST_ORDER + 1}`,
  "oldest job, by parts that all have": "buyer1@example.com",
  "a word of every job": "customer",
  "no match": "49999999",
};

export const SEARCH: Scenario = {
  name: "search",
  summary: "one order among 1 M finished jobs, and what its index takes",
  systems: [BATON_SYSTEM],
  roundsDefault: 1,
  async run(turn) {
    await using stage = await openStage(turn);
    const jobs = turn.options.jobs * FINISHED_TIMES;
    const bytes = await writeOrders(turn, stage, jobs);
    turn.record({ name: "index", unit: "bytes a job", isLessBetter: true }, bytes / jobs);
    for (const [row, query] of Object.entries(QUERIES)) {
      for (let repeat = 0; repeat < REPEATS; repeat += 1) {
        const startMs = performance.now();
        const hits = await firstHits(stage, query);
        if ((hits === 0) !== (row === "no match")) throw new Error(`${hits} hits for ${query}`);
        const figure = { name: "first hits", unit: "ms", isLessBetter: true };
        turn.record(figure, performance.now() - startMs, row);
      }
    }
  },
};

/** Fills the history, and waits until it is indexed. @returns the bytes of the index */
export async function writeOrders(turn: Turn, stage: Stage, jobs: number): Promise<number> {
  await startCrew(stage);
  await submit(turn, stage, { jobs: MODEL_JOBS });
  await stage.crew.finished(MODEL_JOBS);
  const say = (count: number): void => turn.say(`${count.toLocaleString("en")} are written`);
  await writeHistory(stage, jobs, say, ORDERS);
  return awaitIndex(stage);
}

async function awaitIndex(stage: Stage): Promise<number> {
  const client = new pg.Client({ connectionString: stage.site.baton?.databaseUrl });
  await client.connect();
  try {
    for (;;) {
      const { rows } = await client.query<{ bytes: string }>(
        `select pg_total_relation_size('baton.search_segment') as bytes
          where exists (select from baton.search_segment
                         where high >= (select id from baton.job_finished order by id desc offset 1000 limit 1))`,
      );
      if (rows[0] !== undefined) return Number(rows[0].bytes);
      await sleep(1_000);
    }
  } finally {
    await client.end();
  }
}

/** Follows the cursor until a page has hits, or the search is complete. */
async function firstHits(stage: Stage, q: string): Promise<number> {
  const parameters = new URLSearchParams({ q });
  for (;;) {
    const url = `${stage.site.baton?.origin}/api/v1/search?${parameters.toString()}`;
    const text = await (await fetch(url)).text();
    const hits = text.split('"excerpt":').length - 1;
    const cursor = /"nextCursor":"([^"]+)"/.exec(text)?.[1];
    if (hits > 0 || cursor === undefined) return hits;
    parameters.set("cursor", cursor);
  }
}

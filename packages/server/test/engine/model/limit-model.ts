/** Random operations on jobs with limits, several at a time, with workers and servers that crash. */
import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import type { TestContext } from "node:test";

import type { Database } from "../../../src/db/db.ts";
import { isConflictError } from "../../../src/db/errors.ts";
import { sql } from "../../../src/db/sql.ts";
import type { Permits } from "../../../src/engine/limits/domain/job-limit.ts";
import { isFree } from "../../../src/engine/limits/domain/permits.ts";
import type { Cap } from "../../../src/engine/limits/domain/when-full.ts";
import { jobPromote } from "../../../src/engine/jobs/store/job-change.ts";
import { LANE_HEAD } from "../../../src/engine/lease/store/job-lease.ts";
import { laneCreate, laneFind, queueCreate } from "../../../src/engine/queues/store/lane.ts";
import { limitPut } from "../../../src/engine/limits/store/job-limit.ts";
import { jobPermitsPut } from "../../../src/engine/limits/store/limit-change.ts";
import { cancelJob } from "../../../src/engine/changes/transactions/change-jobs.ts";
import {
  endAttempts,
  type AttemptEnd,
} from "../../../src/engine/outcomes/transactions/end-jobs.ts";
import { admit, admitPlain } from "../admit.ts";
import { NO_OWNERS } from "../../../src/engine/jobs/transactions/job-owner.ts";
import { leaseLimited } from "../../../src/engine/limits/transactions/lease-limited.ts";
import { countChanged } from "../../../src/engine/limits/transactions/permits.ts";
import { releaseWorker } from "../../../src/engine/outcomes/transactions/sweep.ts";
import { wakeWaitingJobs } from "../../../src/engine/limits/transactions/wake-keys.ts";
import { aDatabase } from "../../database.ts";
import { aNewJob, aWorker } from "../a-job.ts";

/** Numbers that a seed repeats. @see Park and Miller, "Random number generators: good ones are hard to find", 1988 */
function randomFrom(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % below;
  };
}

const LANES = ["a", "b", "c"];
const SLOTS = 4;
/** Limits that do not let jobs wait, in the order of their ids. */
const CHOICES = ["refuse", "drop", "replace"] as const;
/** Unfinished jobs with one of their keys. */
const UNFINISHED = 3;

interface LiveJob {
  readonly id: string;
  readonly lane_id: number;
  readonly state: string;
  readonly attempt: number;
  readonly worker_id: number | null;
  readonly permits: Permits | null;
}

interface Counted {
  readonly key: string;
  readonly count: number;
  readonly in_use: number;
  readonly running: number;
  readonly larger: number | null;
  readonly overtaken: number;
}

/** What a test plays with. */
class Play {
  readonly #db: Database;
  readonly #laneIds: readonly number[];
  readonly #workers: number[];
  readonly #limitIds: readonly number[];
  readonly #cappedIds: readonly number[];
  readonly #random: (below: number) => number;
  #crashes = false;

  constructor(
    db: Database,
    parts: {
      readonly laneIds: readonly number[];
      readonly workers: number[];
      readonly limitIds: readonly number[];
      readonly cappedIds: readonly number[];
    },
    random: (below: number) => number,
  ) {
    // A server that dies before its commit leaves nothing behind.
    this.#db = {
      ...db,
      transaction: (work) =>
        db.transaction(async (tx) => {
          const result = await work(tx);
          if (this.#crashes && this.#random(10) === 0) throw new Crash();
          return result;
        }),
    };
    this.#laneIds = parts.laneIds;
    this.#workers = parts.workers;
    this.#limitIds = parts.limitIds;
    this.#cappedIds = parts.cappedIds;
    this.#random = random;
  }

  async step(): Promise<void> {
    this.#crashes = true;
    const steps = [
      () => this.#submit(),
      () => this.#lease(this.#pick(this.#laneIds)),
      () => this.#lease(this.#pick(this.#laneIds)),
      () => this.#end(),
      () => this.#end(),
      () => this.#end(),
      () => this.#cancel(),
      () => this.#submitCapped(),
      () => this.#loseWorker(),
      () => this.#changeLimit(),
      () => jobPromote(this.#db, 100),
      () => this.#changePermits(),
    ];
    // Rare events are rare.
    const choice = this.#random(40);
    const step = steps[choice < 36 ? choice % 8 : (choice % 4) + 8];
    try {
      await step?.();
    } catch (error) {
      if (!(error instanceof Crash) && !isConflictError(error)) throw error;
    }
  }

  /** Leases until no lane has a job that may start: slots are no object. */
  async leaseAll(): Promise<void> {
    this.#crashes = false;
    for (let found = 1; found > 0;) {
      found = 0;
      for (const laneId of this.#laneIds) {
        for (;;) {
          const { rows, isEmptied } = await this.#leaseFrom(laneId, 100);
          found += rows.length;
          if (isEmptied) break;
        }
      }
    }
  }

  live(): Promise<readonly LiveJob[]> {
    return this.#db.query(sql`
      select id, lane_id, state::text as state, attempt, worker_id, permits from baton.job order by id`);
  }

  /** Permits in use as they are counted, and as running jobs take them, at one instant. */
  counted(): Promise<readonly Counted[]> {
    return this.#db.query(sql`
      select limit_key.key, job_limit.count, limit_key.in_use, limit_key.larger, limit_key.overtaken,
             coalesce((select sum((job.permits->>limit_key.key)::integer)
                         from baton.job
                        where job.state = 'running' and job.permits->>limit_key.key is not null), 0)::integer as running
        from baton.limit_key
        join baton.job_limit on job_limit.id = limit_key.limit_id`);
  }

  /** Unfinished jobs with each key of limits that do not let them wait; of the last limit, those that were not told to stop. */
  unfinished(): Promise<readonly { readonly key: string; readonly count: number }[]> {
    return this.#db.query(sql`
      select taken.key, count(*)::integer as count
        from baton.job
       cross join lateral json_object_keys(job.permits) as taken(key)
       where split_part(taken.key, ':', 1)::integer = any(${this.#cappedIds}::integer[])
         and (job.cancel_requested_at is null
              or split_part(taken.key, ':', 1)::integer <> ${this.#cappedIds.at(-1) ?? 0})
       group by taken.key`);
  }

  async #submitCapped(): Promise<void> {
    const items = Array.from({ length: 1 + this.#random(4) }, () => {
      const caps: Cap[] = [];
      CHOICES.forEach((whenFull, place) => {
        const key = `${this.#cappedIds[place]}:${this.#random(2)}`;
        if (this.#random(2) === 0) caps.push({ key, limit: whenFull, permits: 1, whenFull });
      });
      const permits = Object.fromEntries(caps.map(({ key }) => [key, 1]));
      const job = aNewJob(this.#pick(this.#laneIds), { extra: { permits, caps } });
      return { job, idempotency: undefined, onConflict: "return_existing" } as const;
    });
    const options = { keepMs: 1, isAllOrNone: this.#random(2) === 0, isRepeat: false };
    await admit(this.#db, 1, items, options);
  }

  async #submit(): Promise<void> {
    const [organisation = 0, user = 0, cores = 0] = this.#limitIds;
    const jobs = Array.from({ length: 1 + this.#random(5) }, () => {
      const name = this.#random(2);
      const permits: Permits = {
        [`${organisation}:${name}`]: 1,
        ...(this.#random(2) === 0 && { [`${user}:${name}-${this.#random(3)}`]: 1 }),
        ...(this.#random(4) === 0 && { [`${cores}:`]: 1 + this.#random(3) }),
      };
      const priority = this.#random(3);
      return aNewJob(this.#pick(this.#laneIds), { priority, extra: { permits } });
    });
    await admitPlain(this.#db, jobs);
  }

  async #lease(laneId: number): Promise<void> {
    await this.#leaseFrom(laneId, 1 + this.#random(SLOTS));
  }

  #leaseFrom(laneId: number, slots: number) {
    const workerIds = Array.from({ length: slots }, () => this.#pick(this.#workers));
    return leaseLimited(this.#db, [{ laneId, from: LANE_HEAD, most: slots }], workerIds);
  }

  async #end(): Promise<void> {
    const running = (await this.live()).filter(({ state }) => state === "running");
    const ends = running.slice(0, 20).flatMap((job): AttemptEnd[] => {
      if (this.#random(3) > 0) return [];
      const ended = {
        jobId: job.id,
        attempt: job.attempt,
        laneId: job.lane_id,
        permits: this.#random(5) === 0 ? undefined : (job.permits ?? undefined),
        durationMs: 1,
        failureCount: 0,
        lostCount: 0,
        error: undefined,
      };
      if (this.#random(3) === 0) {
        const delayMs = this.#random(2);
        return [{ kind: "reschedule", ...ended, outcome: "retry", delayMs }];
      }
      const [state, outcome] =
        this.#random(4) === 0
          ? (["dead", "failed"] as const)
          : (["succeeded", "succeeded"] as const);
      return [{ kind: "finish", ...ended, state, outcome, result: undefined }];
    });
    await endAttempts(this.#db, NO_OWNERS, ends);
  }

  async #cancel(): Promise<void> {
    const jobs = await this.live();
    const job = jobs[this.#random(Math.max(1, jobs.length))];
    if (job !== undefined)
      await cancelJob(this.#db, NO_OWNERS, 1, job.id, undefined).catch(ignoreFinished);
  }

  async #loseWorker(): Promise<void> {
    const place = this.#random(this.#workers.length);
    const id = this.#workers[place] ?? 0;
    this.#workers[place] = await aWorker(this.#db);
    await releaseWorker(this.#db, NO_OWNERS, { id, connection: 1 });
  }

  async #changeLimit(): Promise<void> {
    // The first one keeps its count, and is never exceeded.
    const place = 1 + this.#random(this.#limitIds.length - 1);
    const count = 1 + this.#random(5) + (place === 2 ? 2 : 0);
    const limit = await limitPut(this.#db, 1, { name: NAMES[place] ?? "", count }, 10);
    await wakeWaitingJobs(this.#db, limit?.id, count);
  }

  /** As when a limit is new for jobs that were submitted before. */
  async #changePermits(): Promise<void> {
    const key = `${this.#limitIds[1]}:late-${this.#random(3)}`;
    const jobs = (await this.live()).filter(() => this.#random(3) === 0).slice(0, 5);
    const changed = jobs.map(({ id, lane_id: laneId, permits }) => {
      return { id, laneId, permits: { ...permits, [key]: 1 + this.#random(2) } };
    });
    await this.#db.transaction(async (tx) => {
      const moved = await jobPermitsPut(tx, changed);
      await countChanged(
        tx,
        moved.filter((job) => job.is_running),
      );
    });
  }

  #pick<Item>(items: readonly Item[]): Item {
    const item = items[this.#random(items.length)];
    assert(item !== undefined, "there is something to pick");
    return item;
  }
}

class Crash extends Error {}

const NAMES = ["organisation", "user", "cores"];

function ignoreFinished(error: unknown): void {
  if (
    error instanceof Error &&
    "code" in error &&
    /job_(finished|not_found)/.test(String(error.code))
  )
    return;
  throw error;
}

/**
 * Does a hundred random things in each round, and checks meanwhile that permits are counted exactly and never exceeded, and after it
 * that none is left which a job could use.
 */
export async function playWithLimits(t: TestContext, rounds: number): Promise<void> {
  const seed = Number(process.env["BATON_TEST_SEED"] ?? randomInt(1, 2_147_483_646));
  t.diagnostic(`BATON_TEST_SEED=${seed}`);
  const random = randomFrom(seed);
  const db = await aDatabase(t);
  await queueCreate(db, 1, LANES);
  const names = LANES.map((queue) => ({ queue, task: "noop", isLimited: true }));
  await laneCreate(db, 1, names);
  const laneIds = (await laneFind(db, 1, names)).map(({ id }) => id);
  const workers = [await aWorker(db), await aWorker(db), await aWorker(db)];
  const limitIds: number[] = [];
  for (const name of NAMES) limitIds.push((await limitPut(db, 1, { name, count: 4 }, 10))?.id ?? 0);
  const cappedIds: number[] = [];
  for (const whenFull of CHOICES) {
    const limit = await limitPut(db, 1, { name: whenFull, count: UNFINISHED, whenFull }, 10);
    cappedIds.push(limit?.id ?? 0);
  }
  const play = new Play(db, { laneIds, workers, limitIds, cappedIds }, random);

  for (let round = 0; round < rounds; round += 1) {
    const actors = Array.from({ length: 4 }, async () => {
      for (let step = 0; step < 25; step += 1) await play.step();
    });
    const over = new AbortController();
    const watching = (async () => {
      while (!over.signal.aborted) {
        for (const { key, count, in_use: inUse, running } of await play.counted()) {
          assert.equal(inUse, running, `permits of ${key}, round ${round}`);
          assert.ok(!key.startsWith(`${limitIds[0]}:`) || inUse <= count, `${key}: ${inUse}`);
        }
        for (const { key, count } of await play.unfinished()) {
          assert.ok(count <= UNFINISHED, `${count} unfinished jobs of ${key}, round ${round}`);
        }
      }
    })();
    await Promise.all(actors).finally(() => over.abort());
    await watching;

    await play.leaseAll();
    const counted = await play.counted();
    const keys = new Map(
      counted.map(({ key, count, in_use: inUse, larger, overtaken }) => [
        key,
        { count, inUse, larger: larger ?? undefined, overtaken },
      ]),
    );
    const overlooked = (await play.live()).filter(
      ({ state, permits }) =>
        (state === "waiting" || state === "queued") &&
        Object.entries(permits ?? {}).every(([key, taken]) => isFree(keys.get(key) ?? FREE, taken)),
    );
    assert.deepEqual(overlooked, [], `round ${round}: ${JSON.stringify(counted)}`);
  }
}

const FREE = { count: 1, inUse: 0 };

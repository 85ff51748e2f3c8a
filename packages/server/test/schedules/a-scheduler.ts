/** Schedules on a test database whose clock a test moves, with workers that it plays. */
import assert from "node:assert/strict";

import { InputCheck } from "../../src/engine/submit/dispatch/input-check.ts";
import { LoopTally } from "../../src/base/loop-tally.ts";
import { createEntrance } from "../../src/app/entrance.ts";
import type { Bound } from "../../src/base/operation.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { OwnedJobs } from "../../src/engine/submit/dispatch/owned-jobs.ts";
import type { JobOwners } from "../../src/engine/jobs/transactions/job-owner.ts";
import { backfillPass, tickPass } from "../../src/schedules/dispatch/ticker.ts";
import type { ScheduleRequest } from "../../src/schedules/domain/schedule-spec.ts";
import { SCHEDULE_OPERATIONS } from "../../src/schedules/module.ts";
import type { ScheduleParts } from "../../src/schedules/transactions/advance-schedules.ts";
import { scheduleOwner } from "../../src/schedules/transactions/schedule-owner.ts";
import { aStoppedClock } from "../a-clock.ts";
import { aDispatch, type Dispatch, type JoinOptions } from "../engine/a-dispatch.ts";
import type { PlayedSession } from "../engine/a-session.ts";
import { Manifests } from "../../src/engine/deployments/dispatch/manifests.ts";

export interface Scheduler {
  readonly operations: Bound<typeof SCHEDULE_OPERATIONS>;
  readonly dispatch: Dispatch;
  readonly dependencies: ScheduleParts;
  /** Moves the clock to an instant, and lets the ticker make one pass there. */
  readonly at: (instant: string) => Promise<void>;
  /** The ledger, oldest first, one text for each entry: `09:00 fired`, `10:00 skipped: overlap`. */
  readonly ledger: (schedule: string) => Promise<readonly string[]>;
  /** Ends the oldest job that a played worker holds. */
  readonly end: (worker: PlayedSession, kind?: "succeeded" | "failed") => Promise<void>;
  /** Connects a worker for the task "noop", which has one slot. */
  readonly join: (options?: JoinOptions) => Promise<PlayedSession>;
}

/** A schedule of the task "noop"; a test says what is different. */
export function aSchedule(different: Partial<ScheduleRequest> = {}): ScheduleRequest {
  return {
    name: "report",
    rule: { cron: ["0 * * * *"] },
    job: { task: "noop", input: "null" },
    ...different,
  };
}

/** @param start where the clock stands at first */
export async function aScheduler(
  db: Database,
  cleanup: { readonly after: (stop: () => Promise<void>) => void },
  start: string,
): Promise<Scheduler> {
  const clock = await aStoppedClock(db);
  const owners: { -readonly [Kind in keyof JobOwners]: JobOwners[Kind] } = {};
  const dispatch = await aDispatch(db, cleanup, { owners });
  const { lanes, placement, announcer } = dispatch;
  const { announce } = announcer;
  const { insert: insertJobs } = new OwnedJobs(lanes, placement);
  const dependencies: ScheduleParts = {
    kinds: new Map(),
    gate: undefined,
    owners,
    serverName: "test-server",
    payloadBytesMax: 1_000,
    insertJobs,
  };
  owners.schedule = scheduleOwner(dependencies);
  const manifests = new Manifests({ db, serverId: () => 0, onError: () => undefined });
  const scheduleInputs = new InputCheck({ payloadBytesMax: 1_000, onError: () => undefined });
  const needed = {
    db,
    reads: db,
    lanes,
    schedules: dependencies,
    announce,
    manifests,
    scheduleInputs,
  };
  const operations = await createEntrance({
    db,
    provided: [{ declarations: SCHEDULE_OPERATIONS, dependencies: needed }],
    identify: () => LOCAL_ADMINISTRATOR,
    audit: undefined,
  }).enter({ namespace: undefined });
  const moveTo = (instant: string): Promise<void> =>
    clock.advance(Date.parse(instant) - clock.nowMs);
  const ended = new Set<string>();
  const loop = { db, announce, loops: new LoopTally(), onError: () => undefined };
  const [fire, backfill] = [tickPass(loop, dependencies), backfillPass(loop, dependencies)];
  await moveTo(start);
  // The oldest partition tells a backfill where the history of ticks begins.
  await db.query(sql`select baton.partition_ensure(0, 'tick')`);
  return {
    operations,
    dispatch,
    dependencies,
    at: async (instant) => {
      await moveTo(instant);
      await fire();
      while ((await backfill()) === 0);
    },
    ledger: async (schedule) => {
      const { items } = await operations.tickList({ schedule });
      return items.toReversed().map((tick) => {
        const from = tick.nominalAt.toISOString().slice(11, 16);
        const to = tick.lastNominalAt.toISOString().slice(11, 16);
        const range = tick.count === 1 ? from : `${from}-${to} (${tick.count})`;
        return `${range} ${tick.outcome}${tick.reason === undefined ? "" : `: ${tick.reason}`}`;
      });
    },
    join: async (options) => {
      // Nothing is queued yet, so that a tick's job goes straight to the worker.
      const lane = await dispatch.lane("default");
      lane.markEmpty(lane.wakeUps);
      return dispatch.join(options);
    },
    end: async ({ session, jobs }, kind = "succeeded") => {
      const job = jobs.find(({ id }) => !ended.has(id));
      assert.ok(job !== undefined, "the worker holds no job");
      ended.add(job.id);
      await dispatch.outcomes.report(session, [
        kind === "succeeded"
          ? { jobId: job.id, attempt: job.attempt, kind, result: "1", durationMs: 1 }
          : {
              jobId: job.id,
              attempt: job.attempt,
              kind,
              durationMs: 1,
              error: { code: "x", message: "x" },
            },
      ]);
    },
  };
}

/** How many jobs there are. */
export async function jobCount(db: Database): Promise<number> {
  const [row] = await db.query<{ count: number }>(sql`
    select (select count(*) from baton.job) + (select count(*) from baton.job_finished) as count`);
  return row?.count ?? 0;
}

/** The rooms of dispatch/ wired together on a test database, without the loops and doors around them. */
import assert from "node:assert/strict";

import { LoopTally } from "../../src/base/loop-tally.ts";
import type { Database, Db } from "../../src/db/db.ts";
import { Announcer } from "../../src/engine/watching/dispatch/announcer.ts";
import type { Lane } from "../../src/engine/queues/dispatch/lane.ts";
import { Lanes } from "../../src/engine/queues/dispatch/lanes.ts";
import { Leaser } from "../../src/engine/assignment/dispatch/leaser.ts";
import { Outcomes } from "../../src/engine/outcomes/dispatch/outcomes.ts";
import { Stops } from "../../src/engine/outcomes/dispatch/stops.ts";
import { JobStarter } from "../../src/engine/submit/dispatch/start-jobs.ts";
import { SubmitCheck } from "../../src/engine/submit/dispatch/submit-check.ts";
import { Submissions } from "../../src/engine/submit/dispatch/submit.ts";
import type { WorkerSessionOptions } from "../../src/engine/workers/dispatch/worker-session.ts";
import { Prefetcher } from "../../src/engine/assignment/dispatch/prefetcher.ts";
import { Workers } from "../../src/engine/workers/dispatch/workers.ts";
import type { AttemptRef } from "../../src/engine/jobs/domain/job.ts";
import type { TaskDefinition } from "../../src/engine/queues/domain/task-view.ts";
import type { PresentedAttempt } from "../../src/engine/workers/domain/worker-hello.ts";
import { jobInsert, type NewJob } from "../../src/engine/submit/store/job-insert.ts";
import { taskPut } from "../../src/engine/queues/store/lane.ts";
import { NO_OWNERS, type JobOwners } from "../../src/engine/jobs/transactions/job-owner.ts";
import { aroundQueries } from "../around-queries.ts";
import { aNewJob, aWorker } from "./a-job.ts";
import { aSession, type PlayedSession } from "./a-session.ts";

export interface DispatchOptions {
  /** Milliseconds of this process's clock; stands still unless the test moves it. */
  readonly now: () => number;
  /** Without it an error that is told of fails the process. */
  readonly onError: (error: unknown) => void;
  readonly owners: JobOwners;
}

export interface JoinOptions extends Partial<WorkerSessionOptions> {
  readonly queues?: readonly string[];
  readonly presented?: readonly PresentedAttempt[];
  /** Its row; absent: a new one. */
  readonly id?: number;
}

/** The engine's inner rooms, and what they told of. */
export interface Dispatch {
  readonly lanes: Lanes;
  readonly workers: Workers;
  readonly prefetcher: Prefetcher;
  readonly outcomes: Outcomes;
  readonly stops: Stops;
  readonly leaser: Leaser;
  readonly submissions: Submissions;
  readonly placement: JobStarter;
  readonly announcer: Announcer;
  readonly told: {
    readonly queued: Lane[];
    readonly scheduled: number[];
    readonly changed: string[];
  };
  /** A lane of the task "noop", whose definition the test may give. */
  lane(queue: string, definition?: Partial<TaskDefinition>): Promise<Lane>;
  /** Connects a worker that runs "noop". It is given at once what the table says it holds. */
  join(options?: JoinOptions): Promise<PlayedSession & { readonly stale: readonly AttemptRef[] }>;
  /** Puts a job into the table that a worker holds already. @returns its id */
  holds(workerId: number, lane: Lane, different?: Partial<NewJob>): Promise<string>;
}

export async function aDispatch(
  db: Database,
  cleanup: { readonly after: (stop: () => Promise<void>) => void },
  options: Partial<DispatchOptions> = {},
): Promise<Dispatch> {
  const now = options.now ?? (() => 0);
  const onError = options.onError ?? ((error) => assert.fail(String(error)));
  const told: Dispatch["told"] = { queued: [], scheduled: [], changed: [] };
  const lanes = new Lanes(db);
  const announcer = new Announcer(lanes, onError);
  const { announce } = announcer;
  const owners = options.owners ?? NO_OWNERS;
  const workers = new Workers({ db, lanes, now, onError });
  const placement = new JobStarter({ workers, announce, onError, idempotencyMs: () => 60_000 });
  const leaser = new Leaser({ loops: new LoopTally(), db, lanes, workers, announce, now, onError });
  const random = (): number => 0.5;
  const outcomes = new Outcomes({ db, owners, lanes, workers, announce, now, random, onError });
  const stops = new Stops({ db, lanes, workers, outcomes, now, onError });
  const check = new SubmitCheck({ db, lanes, payloadBytesMax: 1024 * 1024, onError });
  const submissions = new Submissions({
    db,
    check,
    workers,
    placement,
    now,
    onError,
  });
  const prefetcher = new Prefetcher({ db, owners, workers, announce, now, onError });
  announcer.connect({
    prefetcher,
    // Tells of queued lanes and leases nothing from them: that is for the test to ask for.
    leaser: {
      wakeLanes: (queued) => told.queued.push(...queued),
      pollPauses: () => leaser.pollPauses(),
    },
    stops,
    dueService: { wake: (dueInMs) => told.scheduled.push(dueInMs) },
    watchers: {
      hint: (jobIds) => told.changed.push(...jobIds),
      hintEnds: () => undefined,
      hintEvents: () => undefined,
    },
    otherServers: {
      lanes: () => undefined,
      requeued: () => undefined,
      returned: () => undefined,
      stop: () => undefined,
      tasks: () => undefined,
      hints: () => undefined,
      limitChanged: () => undefined,
      pauseChanged: () => undefined,
    },
  });
  await lanes.load();
  cleanup.after(async () => {
    await submissions.idle();
    stops.stop();
    await leaser.stop();
    await outcomes.idle();
  });
  return {
    lanes,
    workers,
    prefetcher,
    outcomes,
    stops,
    leaser,
    submissions,
    placement,
    announcer,
    told,
    lane: async (queue, definition) => {
      if (definition !== undefined) {
        await taskPut(db, 1, [{ name: "noop", ...definition }]);
        await lanes.refreshTasks(1, ["noop"]);
      }
      return lanes.ensure(1, queue, "noop");
    },
    join: async ({ queues = ["default"], presented = [], id, ...different } = {}) => {
      const key = { id: id ?? (await aWorker(db)), connection: 1 };
      const played = aSession({ key, nowMs: now(), ...different });
      played.session.isReady = false;
      let stale: readonly AttemptRef[] = [];
      await workers.join(played.session, ["noop"], queues, presented, (refused) => {
        stale = refused;
      });
      return { ...played, stale };
    },
    holds: async (workerId, lane, different) => {
      const job = aNewJob(lane.id, { workerId, ...different });
      await jobInsert(db, [job], false);
      return job.id;
    },
  };
}

/** A database whose answers a test can hold up, or replace by an error, after the statements have run. */
export interface TroubledDatabase extends Database {
  /** Holds up the next answer to a statement of this name. Resolves when it is there. */
  holdAnswer(name: string): Promise<() => void>;
  /** The next statement of this name runs, and then seems to have failed. */
  loseAnswer(name: string, error: Error): void;
  /** The next transaction is committed, and then seems to have failed. */
  loseCommit(error: Error): void;
  /** The next statement of this name fails before it runs. */
  refuse(name: string, error: Error): void;
  /** How many statements of this name have begun. */
  count(name: string): number;
}

/** @see TroubledDatabase */
export function aTroubledDatabase(db: Database): TroubledDatabase {
  const holds = new Map<string, (go: () => void) => void>();
  const losses = new Map<string, Error>();
  const refusals = new Map<string, Error>();
  const counts = new Map<string, number>();
  let lostCommit: Error | undefined;
  const queryOf =
    (on: Db): Db["query"] =>
    async (statement, prepared) => {
      const name = prepared?.replaceAll(/_lone\d|:.*/g, "") ?? "";
      counts.set(name, (counts.get(name) ?? 0) + 1);
      fail(refusals, name);
      const rows = await on.query<never>(statement, prepared);
      fail(losses, name);
      const hold = holds.get(name);
      if (holds.delete(name)) await new Promise<void>((resolve) => hold?.(resolve));
      return rows;
    };
  return {
    ...db,
    query: queryOf(db),
    transaction: async (work) => {
      const undos: (() => void)[] = [];
      const acts: (() => void)[] = [];
      const result = await db.transaction((tx) => {
        const around = aroundQueries(tx, queryOf);
        return work({
          ...around,
          onRollback: (undo) => {
            around.onRollback(undo);
            undos.push(undo);
          },
          onCommit: (act) => void acts.push(act),
        });
      });
      const lost = lostCommit;
      lostCommit = undefined;
      for (const end of lost === undefined ? acts : undos) end();
      if (lost !== undefined) throw lost;
      return result;
    },
    loseCommit: (error) => {
      lostCommit = error;
    },
    holdAnswer: (name) => new Promise((resolve) => holds.set(name, resolve)),
    loseAnswer: (name, error) => void losses.set(name, error),
    refuse: (name, error) => void refusals.set(name, error),
    count: (name) => counts.get(name) ?? 0,
  };
}

/** What a broken connection looks like. */
export function brokenConnection(): Error {
  return Object.assign(new Error("Connection terminated unexpectedly"), { code: "08006" });
}

/** Fails once. */
function fail(failures: Map<string, Error>, name: string): void {
  const failure = failures.get(name);
  failures.delete(name);
  if (failure !== undefined) throw failure;
}

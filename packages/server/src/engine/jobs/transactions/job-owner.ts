/**
 * Owners of jobs: workflow runs and schedules. An owner reacts in the transaction that ends its job, so that no crash can come
 * between the two.
 *
 * Locks are taken in one order: worker, owner (ascending by id), job, everything else. So code that ends jobs in a
 * transaction calls {@link lockOwners} before it locks any of them. Otherwise it could deadlock with an owner that cancels its own jobs.
 * The redrive of a tick is an exception: it locks the dead job first, and retries after a deadlock (changes/README.md).
 */
import { reasonOf } from "../../../base/error-reason.ts";
import type { Caller } from "../../../base/scope.ts";
import { isolate } from "../../../db/isolate.ts";
import type { GivenSecret } from "../../../base/secret-text.ts";
import type { Database, Db } from "../../../db/db.ts";
import { isDatabaseTrouble } from "../../../db/errors.ts";
import type { Transaction } from "../../../db/transaction.ts";
import type { JobSpec } from "../domain/job-spec.ts";
import type { RunOptions } from "../domain/job-target.ts";
import type { AttemptRef, FinalState, JobError, Outcome, Owner } from "../domain/job.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "./effects.ts";
import type { RunShares } from "../../queues/domain/version-routing.ts";

/** A job that the engine starts by itself, on behalf of its owner. */
export interface OwnedJob {
  readonly id: string;
  readonly namespaceId: number;
  /** Absent: nothing reacts to its end. */
  readonly owner: Owner | undefined;
  readonly spec: JobSpec;
  /** The `idempotencyKey` that the job's handler gets. Absent: the job's id. */
  readonly effectKey?: string | undefined;
  /** Earlier work may have written chunks to the job's streams. Its attempts must void them. */
  readonly hasStreams?: true | undefined;
  /** A finished job with this id continues with its next attempt. If that job is still live, this one gets a new id and the same key. */
  readonly isAgain?: boolean | undefined;
  /** Defaults for a task without a definition. Only steps of translated workflows have them. */
  readonly taskDefaults?: Pick<JobSpec, "maxAttempts"> | undefined;
  /** The canary versions that the owning run was given to. The job goes to the same versions. */
  readonly shares?: RunShares | undefined;
  /** The options of the run, if the task names a workflow. */
  readonly run?: RunOptions | undefined;
}

/** How an owner starts its jobs. */
export interface OwnedWork {
  /**
   * Inserts jobs in a transaction. The jobs reach their workers right after the commit. With `answersFirst`, the client that waits for the
   * commit gets its answer before the jobs are delivered.
   */
  readonly insertJobs: (
    tx: Transaction,
    jobs: readonly OwnedJob[],
    options?: { readonly answersFirst?: boolean },
  ) => Promise<Effects>;
  /** By id, why `insertJobs` would refuse some of these jobs. Absent: it refuses none. */
  readonly refusals?:
    | ((tx: Transaction, jobs: readonly OwnedJob[]) => Promise<ReadonlyMap<string, string>>)
    | undefined;
  /** Cancels the runs that `insertJobs` started in place of jobs, after the commit. */
  readonly cancelRuns?: ((tx: Transaction, runIds: readonly string[]) => Promise<void>) | undefined;
  /** Resumes a run that {@link JobOwner.readmit} has told to wait, after the commit. */
  readonly wakeRun?: ((tx: Transaction, runId: string) => Promise<void>) | undefined;
}

/** A job or run that had ended, and that an operator tries again. */
export interface RedrivenWork {
  readonly id: string;
  readonly ownerId: string;
  /** The work has kept its ticket in an ordered key, so other work may be waiting behind it. */
  readonly hasTicket: boolean;
}

/** The end of a job that has an owner. */
export interface EndedJob extends AttemptRef {
  readonly state: FinalState;
  readonly owner: Owner;
  /** The outcome of its last attempt. Absent: the job was not running. */
  readonly outcome?: Outcome | undefined;
  /** JSON text; only of succeeded jobs. */
  readonly result?: string | undefined;
  readonly error: JobError | undefined;
  readonly isAtMostOnce?: boolean | undefined;
  /** For an at-most-once job in doubt: the attempt's own error, which `error` has replaced with `in_doubt`. */
  readonly cause?: JobError | undefined;
}

/** See {@link JobOwner.react}. */
export type Reaction = (tx: Transaction, ended: readonly EndedJob[]) => Promise<Effects>;

/** What a capability does when jobs of its own end. */
export interface JobOwner {
  /** Only runs have links, those of approvals. Absent: the inputs of its jobs have none. */
  readonly links?: OwnerLinks;
  /**
   * Locks the rows of these owners, in ascending order of their ids. The statement is sent before this returns its promise:
   * the lock of their jobs follows without waiting for the answer.
   */
  lock(tx: Transaction, ownerIds: readonly string[]): Promise<void>;
  /**
   * Locks like `lock`, and reads in the same statement what {@link react} needs. The returned reaction uses those rows, so it may be
   * called only once, and only if the transaction has not changed these owners since.
   */
  lockToReact?(tx: Transaction, ownerIds: readonly string[]): Promise<Reaction>;
  /**
   * Reacts to the ends of jobs. When it throws, what it wrote is undone, and it is asked again for the jobs of each owner
   * alone, so that one faulty owner does not delay the others. A dead job that is redriven ends once more, with a higher
   * attempt number.
   */
  readonly react: Reaction;
  /**
   * Called when {@link react} has thrown for these jobs, which all have one owner. The jobs have ended all the same. It must not throw
   * for a reason of its own: the transaction would roll back, and the end of the jobs would be retried forever.
   */
  fail(tx: Transaction, ended: readonly EndedJob[], failure: JobError): Promise<Effects>;
  /**
   * Locks the owners of redriven work, and counts it as running again. Only schedules have this.
   *
   * @returns the ids of the work that must wait until its owner wakes it
   */
  readonly readmit?: (tx: Transaction, work: readonly RedrivenWork[]) => Promise<readonly string[]>;
  /** Repeats the work of a dead job, in a transaction of its own. Only runs have this. Absent: the job goes back to its queue. */
  readonly redrive?: (
    db: Database,
    namespaceId: number,
    owner: Owner,
    by: Caller,
    checks: RedriveChecks,
  ) => Promise<Effects>;
}

/** What the caller of a redrive asks the job's run to check. They mean nothing for a job without a run. */
export interface RedriveChecks {
  /** Refuse the redrive unless the run has accepted exactly this number of repairs. */
  readonly repairCount?: number | undefined;
}

/** By the kind of owner. */
export type JobOwners = Readonly<Partial<Record<Owner["kind"], JobOwner>>>;

/** For engines without workflows and schedules. */
export const NO_OWNERS: JobOwners = {};

/** Locks the owners of jobs that a transaction is about to lock. */
export async function lockOwners(
  tx: Transaction,
  owners: JobOwners,
  ofJobs: readonly (Owner | undefined)[],
): Promise<void> {
  await Promise.all(
    idsByKind(ofJobs).map(([kind, ids]) => ownerOfKind(owners, kind).lock(tx, ids)),
  );
}

/** The same for owners that react next, and only once. @returns their reactions */
export async function lockToReact(
  tx: Transaction,
  owners: JobOwners,
  ofJobs: readonly (Owner | undefined)[],
): Promise<ReadonlyMap<Owner["kind"], Reaction>> {
  const locking = idsByKind(ofJobs).map(async ([kind, ids]) => {
    const owner = ownerOfKind(owners, kind);
    if (owner.lockToReact !== undefined) return [kind, await owner.lockToReact(tx, ids)] as const;
    await owner.lock(tx, ids);
    return [kind, owner.react] as const;
  });
  return new Map(await Promise.all(locking));
}

/**
 * Groups owners in their lock order: runs before schedules, each kind by id. Runs come first because a run that ends goes on to settle
 * the tick of its schedule, and the opposite order would deadlock with that.
 */
function idsByKind(
  owners: readonly (Owner | undefined)[],
): readonly (readonly [Owner["kind"], readonly string[]])[] {
  const known = owners.filter((owner) => owner !== undefined);
  return [...Map.groupBy(known, ({ kind }) => kind)]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([kind, ofKind]) => [kind, [...new Set(ofKind.map(({ id }) => id))].sort()]);
}

/** Lets the owners of ended jobs react. @throws only for trouble of the database, or when an owner's `fail` throws */
export async function reactToEnds(
  tx: Transaction,
  owners: JobOwners,
  ended: readonly EndedJob[],
): Promise<Effects> {
  const effects: Effects[] = [];
  for (const [kind, jobs] of Map.groupBy(ended, ({ owner }) => owner.kind)) {
    effects.push(await reactOrFail(tx, ownerOfKind(owners, kind), jobs));
  }
  return effects.length === 0 ? NO_EFFECTS : mergeEffects(effects);
}

/**
 * Lets all owners of one kind react together. If that throws, it splits them under savepoints, so that one faulty owner cannot keep the
 * jobs of the others from ending. Trouble of the database is rethrown instead, so that the whole transaction is tried again. Otherwise a
 * deadlock or a timeout would give a healthy run the error `owner_failed`.
 */
async function reactOrFail(
  tx: Transaction,
  owner: JobOwner,
  ended: readonly EndedJob[],
): Promise<Effects> {
  const effects = await isolate(
    [...Map.groupBy(ended, (job) => job.owner.id).values()],
    (some) => tx.savepoint((savepoint) => owner.react(savepoint, some.flat())),
    (jobs, error) => owner.fail(tx, jobs, failureOf(error)),
    isDatabaseTrouble,
  );
  return mergeEffects(effects);
}

function failureOf(error: unknown): JobError {
  return {
    code: "owner_failed",
    message: `The reaction to the end of a job failed: ${reasonOf(error)}`,
  };
}

function ownerOfKind(owners: JobOwners, kind: Owner["kind"]): JobOwner {
  const owner = owners[kind];
  if (owner === undefined) throw new Error(`no capability of this server owns jobs of a ${kind}`);
  return owner;
}

/** Secret links that an owner has put into the inputs of its jobs as placeholders. Inputs are JSON text. */
export interface OwnerLinks {
  /** The values that the placeholders of an input stand for, each with its placeholder as `reference`. */
  valuesIn(input: string): readonly (GivenSecret & { readonly reference: string })[];
  /** Fills in the links that a job of this owner may have. */
  fill(db: Db, ownerId: string, input: string): Promise<FilledLinks>;
}

export interface FilledLinks {
  readonly input: string;
  /** What the worker must not log. */
  readonly secrets: readonly GivenSecret[];
}

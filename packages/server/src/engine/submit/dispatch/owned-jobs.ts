/**
 * Inserts the jobs of owners, which are the ticks of schedules and the steps of runs, in the owner's transaction. Their specs were
 * validated when the schedule or workflow was stored, and no caller waits who could be given an error. So an unknown task, a full limit
 * or a bad limit key does not refuse a job here.
 */
import { newJobId } from "../../../base/job-id.ts";
import type { Transaction } from "../../../db/transaction.ts";
import type { PermitsOfJob } from "../../limits/domain/job-limit.ts";
import { isWithoutDefinition, queueOf, isOrdered } from "../../jobs/domain/new-job.ts";
import { selectorText } from "../../jobs/domain/worker-selector.ts";
import { jobTakeBack } from "../../jobs/store/job-change.ts";
import { refersToValues, valuesOwn } from "../../jobs/store/value-owner.ts";
import { NO_EFFECTS } from "../../jobs/transactions/effects.ts";
import type { OwnedJob, OwnedWork } from "../../jobs/transactions/job-owner.ts";
import { inheritTickets } from "../../ordering/transactions/tickets.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import type { JobStarter } from "./start-jobs.ts";
import type { Retries } from "../../jobs/domain/job-spec.ts";
import { withTaskDefaults, type CheckedJob } from "./submit-check.ts";
import { drawJob, shareOfStep } from "../../queues/domain/version-routing.ts";

interface NumberedJob extends OwnedJob {
  readonly attemptsBefore?: number | undefined;
}

/**
 * A job with all that selects its lane. That is computed only once, because the task's definition may change while the lane is being
 * created, and a second computation could name a lane that does not exist.
 */
interface RoutedJob extends NumberedJob {
  readonly queue: string;
  readonly wants: string;
  readonly limits: PermitsOfJob;
}

export class OwnedJobs {
  readonly #lanes: Lanes;
  readonly #placement: JobStarter;
  readonly #usualRetries: Retries | undefined;

  constructor(lanes: Lanes, placement: JobStarter, usualRetries?: Retries) {
    this.#usualRetries = usualRetries;
    this.#lanes = lanes;
    this.#placement = placement;
  }

  /**
   * Inserts jobs, and returns effects to announce after the commit. A job that finds a free slot is inserted as leased: the commit
   * delivers it, and a rollback frees the slot.
   *
   * @throws AppError resource_exhausted when a job needs a new queue, and the limit of queues is reached
   */
  readonly insert: OwnedWork["insertJobs"] = async (tx, jobs, { answersFirst } = {}) => {
    const numbered = jobs.some((job) => job.isAgain === true) ? await takeBack(tx, jobs) : jobs;
    const routed = numbered.map((job) => this.#routed(job));
    // If all lanes are cached, nothing is awaited here, so the insert is sent together with the transaction's other statements.
    const unknown = routed.filter((job) => this.#laneOf(job) === undefined);
    if (unknown.length > 0) await Promise.all(unknown.map((job) => this.#makeLane(job)));
    const all = routed.map((job) => this.#checkedJobOf(job));
    if (refersToValues(all)) await valuesOwn(tx, all);
    await this.#placement.admit(
      tx,
      all.map((job) => ({ job })),
      { source: "owner", answersFirst },
    );
    // A job that repeats a dead step takes over that step's ticket, or it would wait behind the dead job.
    const effects = all.some(isOrdered) ? await inheritTickets(tx, all) : NO_EFFECTS;
    return all.some((job) => job.workerId === undefined)
      ? { ...effects, hasQueued: true }
      : effects;
  };

  #routed(job: NumberedJob): RoutedJob {
    const { namespaceId, spec } = job;
    const task = this.#lanes.task(namespaceId, spec.task);
    const queue = queueOf(spec, task);
    // `limits.problem`, such as a missing limit key, would refuse a caller's job. There is no caller here, so the job takes the permits
    // that come closest.
    const limits = this.#lanes.limits.of(namespaceId, queue, spec.task).permitsOf(spec, queue);
    const routings = this.#lanes.routings(namespaceId);
    const share =
      job.owner?.kind === "run"
        ? shareOfStep(routings, spec.task, job.shares)
        : drawJob(routings, spec, Math.random);
    return { queue, limits, wants: selectorText(spec, task, share), ...job };
  }

  #laneOf({ namespaceId, queue, spec, limits, wants }: RoutedJob): Lane | undefined {
    return this.#lanes.find(namespaceId, queue, spec.task, limits.permits !== undefined, wants);
  }

  #makeLane({ namespaceId, queue, spec, limits, wants }: RoutedJob): Promise<Lane> {
    return this.#lanes.ensure(namespaceId, queue, spec.task, limits.permits !== undefined, wants);
  }

  #checkedJobOf(owned: RoutedJob): CheckedJob {
    const { id, namespaceId, owner, spec, effectKey = id, attemptsBefore, hasStreams } = owned;
    const lane = this.#laneOf(owned);
    if (lane === undefined) throw new Error(`the lane of job ${id} was not looked up`);
    // The owner's `taskDefaults` apply to a task that is unknown, or that only a polling Conductor worker has registered, with general
    // defaults. Otherwise the first poll would give retries to an undefined task in a dynamic fork, which Conductor tries only once.
    const known = this.#lanes.task(namespaceId, spec.task);
    const isDefined = known !== undefined && !isWithoutDefinition(known);
    const task = isDefined ? known : { name: spec.task, ...known, ...owned.taskDefaults };
    const place = { lane, task, limits: owned.limits, usualRetries: this.#usualRetries };
    const job = withTaskDefaults(spec, place, id);
    // `isOpaque` means that a limit needs a key from a stored or encrypted input, which the server cannot read. `refusal` then makes the
    // job fail instead of running outside that limit (connections/dispatch/opaque-jobs.ts). Leaving out options that are not needed is only
    // an optimisation: a job without any takes the faster insert, and its effect key is its id.
    const refusal = owned.limits.isOpaque === true ? owned.limits.problem?.message : undefined;
    const keyed = ((hasStreams ?? refusal) !== undefined || effectKey !== id) && {
      options: { ...job.extra?.options, effectKey, hasStreams, refusal },
    };
    const numbered = attemptsBefore !== undefined && { attemptsBefore };
    return { ...job, extra: { ...job.extra, owner, ...keyed, ...numbered } };
  }
}

/**
 * Prepares the jobs that a repair runs again under their earlier ids. A finished job's row is deleted, and the new row continues its
 * attempt numbers, so an old fence cannot match. If the earlier job is still live, the new one needs another id. Both keep the effect
 * key, so that the handler's provider can recognise the repeat.
 */
async function takeBack(
  tx: Transaction,
  jobs: readonly OwnedJob[],
): Promise<readonly NumberedJob[]> {
  const ids = jobs.filter((job) => job.isAgain === true).map(({ id }) => id);
  const earlier = new Map((await jobTakeBack(tx, ids)).map((row) => [row.id, row]));
  return jobs.map((job) => {
    const row = earlier.get(job.id);
    if (row === undefined) return job;
    const effectKey = row.effect_key ?? job.id;
    if (row.attempt === null) return { ...job, effectKey, id: newJobId(Date.now()) };
    return { ...job, effectKey, attemptsBefore: row.attempt };
  });
}

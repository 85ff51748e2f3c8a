/** Inserts the jobs that the engine starts by itself: ticks of schedules and steps of runs. Their specs were checked when their owner was made. */
import { newJobId } from "../../../base/job-id.ts";
import type { Transaction } from "../../../db/transaction.ts";
import type { PermitsOfJob } from "../../limits/domain/job-limit.ts";
import { isWithoutDefinition, queueOf, isOrdered } from "../../jobs/domain/new-job.ts";
import { selectorText } from "../../jobs/domain/worker-selector.ts";
import { jobTakeBack } from "../../jobs/store/job-change.ts";
import { refersToValues, valuesOwn } from "../../jobs/store/value-owner.ts";
import { NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";
import type { OwnedJob } from "../../jobs/transactions/job-owner.ts";
import { inheritTickets } from "../../ordering/transactions/tickets.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import type { Placement } from "./start-jobs.ts";
import { withTaskDefaults, type CheckedJob } from "./submit-check.ts";

interface NumberedJob extends OwnedJob {
  readonly attemptsBefore?: number | undefined;
}

/** Its lane is decided once: the task's definition may change while its lane is made. */
interface PlacedJob extends NumberedJob {
  readonly queue: string;
  readonly wants: string;
  readonly limits: PermitsOfJob;
}

export class OwnedJobs {
  readonly #lanes: Lanes;
  readonly #placement: Placement;

  constructor(lanes: Lanes, placement: Placement) {
    this.#lanes = lanes;
    this.#placement = placement;
  }

  /** @throws AppError resource_exhausted when a queue is new and has no room */
  readonly insert = async (tx: Transaction, jobs: readonly OwnedJob[]): Promise<Effects> => {
    const numbered = jobs.some((job) => job.isAgain === true) ? await takeBack(tx, jobs) : jobs;
    const placed = numbered.map((job) => this.#placed(job));
    // Where all are known, the insert travels with the transaction's other statements.
    const unknown = placed.filter((job) => this.#laneOf(job) === undefined);
    if (unknown.length > 0) await Promise.all(unknown.map((job) => this.#makeLane(job)));
    const all = placed.map((job) => this.#admit(job));
    if (refersToValues(all)) await valuesOwn(tx, all);
    await this.#placement.admit(
      tx,
      all.map((job) => ({ job })),
      { source: "owner" },
    );
    const effects = all.some(isOrdered) ? await inheritTickets(tx, all) : NO_EFFECTS;
    return all.some((job) => job.workerId === undefined)
      ? { ...effects, hasQueued: true }
      : effects;
  };

  #placed(job: NumberedJob): PlacedJob {
    const { namespaceId, spec } = job;
    const task = this.#lanes.task(namespaceId, spec.task);
    const queue = queueOf(spec, task);
    // Nobody is there to be told of a problem: such a job takes the permits that come closest.
    const limits = this.#lanes.limits.of(namespaceId, queue, spec.task).permitsOf(spec, queue);
    return { queue, limits, wants: selectorText(spec, task), ...job };
  }

  #laneOf({ namespaceId, queue, spec, limits, wants }: PlacedJob): Lane | undefined {
    return this.#lanes.find(namespaceId, queue, spec.task, limits.permits !== undefined, wants);
  }

  #makeLane({ namespaceId, queue, spec, limits, wants }: PlacedJob): Promise<Lane> {
    return this.#lanes.ensure(namespaceId, queue, spec.task, limits.permits !== undefined, wants);
  }

  #admit(owned: PlacedJob): CheckedJob {
    const { id, namespaceId, owner, spec, effectKey = id, attemptsBefore, hasStreams } = owned;
    const lane = this.#laneOf(owned);
    if (lane === undefined) throw new Error(`the lane of job ${id} was not looked up`);
    // A task that no worker has registered yet has the defaults.
    const known = this.#lanes.task(namespaceId, spec.task);
    const isDefined = known !== undefined && !isWithoutDefinition(known);
    const task = isDefined ? known : { name: spec.task, ...known, ...owned.taskDefaults };
    const job = withTaskDefaults(spec, lane, task, owned.limits, id);
    // A job with nothing but an owner and a key takes the faster insert.
    const refusal = owned.limits.isOpaque === true ? owned.limits.problem?.message : undefined;
    const keyed = ((hasStreams ?? refusal) !== undefined || effectKey !== id) && {
      options: { ...job.extra?.options, effectKey, hasStreams, refusal },
    };
    const numbered = attemptsBefore !== undefined && { attemptsBefore };
    return { ...job, extra: { ...job.extra, owner, ...keyed, ...numbered } };
  }
}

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

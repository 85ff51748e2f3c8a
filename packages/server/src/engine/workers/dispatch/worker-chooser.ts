/**
 * Applies the scheduling policy to the workers of one group or of several. Groups exist for speed: one further task in a worker's list
 * puts that worker into a group of its own. If the policy chose only inside a group, the first group would get every job until it is full.
 *
 * The workers are sessions of this server, or the workers of all servers as assignment/dispatch/turn-plan.ts describes them.
 */
import { URGENT_PRIORITY_MIN, type SchedulingPolicy } from "../domain/scheduling-policy.ts";

/** Candidates looked at for one job: enough to spread the load, independent of the number of workers. */
export const CANDIDATES_MAX = 8;

/** The part of a worker that the policy reads. */
interface Load {
  readonly loadCount: number;
  readonly freeCount: number;
}

/** The part of a worker group that the policy reads. */
interface CandidateGroup<Worker> {
  readonly workers: readonly Worker[];
  readonly freeCount: number;
  /** Whether a job that takes this many slots can go to one of its workers. */
  hasFree(worker: Worker, slots: number): boolean;
}

export interface Candidates<Worker, Group extends CandidateGroup<Worker> = CandidateGroup<Worker>> {
  /** Pass the same list each time, because round robin remembers a position in it. */
  readonly groups: readonly Group[];
  /** The groups that may get the job. Absent: all. */
  readonly open?: ReadonlySet<Group>;
  /** Those of the open groups that have the labels which the job prefers. The others get the job only if these are full. */
  readonly preferred?: ReadonlySet<Group> | undefined;
}

type IsBetter = (worker: Load, best: Load) => boolean;

const isLessLoaded: IsBetter = (worker, best) => worker.loadCount < best.loadCount;
const hasMoreRoom: IsBetter = (worker, best) => worker.freeCount > best.freeCount;

export class WorkerChooser {
  readonly #policy: SchedulingPolicy;
  /** Where the next search starts, counted through the workers of all groups. */
  #position: number;

  constructor(policy: SchedulingPolicy = "least-loaded", position = 0) {
    this.#policy = policy;
    this.#position = position;
  }

  /** Lets a chooser of another server continue where this one has stopped. */
  get position(): number {
    return this.#position;
  }

  /**
   * A worker with enough free slots for a job, as the policy chooses.
   *
   * @param priority of the job; absent where many jobs are leased at once, which then count as urgent
   * @param slots that the job takes
   */
  pick<Worker extends Load>(
    among: Candidates<Worker>,
    priority = URGENT_PRIORITY_MIN,
    slots = 1,
  ): Worker | undefined {
    const { groups, preferred } = among;
    const first = preferred && this.pick<Worker>({ groups, open: preferred }, priority, slots);
    if (first !== undefined) return first;
    switch (this.#policy) {
      case "least-loaded":
        return this.#search(among, slots, isLessLoaded);
      case "capacity-aware":
        return this.#search(among, slots, hasMoreRoom);
      case "round-robin":
        return this.#search(among, slots);
      case "random":
        return this.#pickAny(among, slots);
      case "priority":
        return priority >= URGENT_PRIORITY_MIN
          ? this.#search(among, slots, isLessLoaded)
          : this.#pickAny(among, slots);
    }
  }

  /**
   * Makes round robin continue at a worker that was picked and has got no job. A lease picks a worker for every free slot before it knows
   * how many jobs are ready. Without this correction, a series of single jobs would all go to the same worker.
   */
  continueAt<Worker>({ groups }: Candidates<Worker>, worker: Worker): void {
    if (this.#policy !== "round-robin") return;
    this.#position = Math.max(0, groups.flatMap(({ workers }) => workers).indexOf(worker));
  }

  #pickAny<Worker extends Load>(among: Candidates<Worker>, slots: number): Worker | undefined {
    this.#position = Math.floor(Math.random() * workerCount(among));
    return this.#search(among, slots);
  }

  /**
   * Without `isBetter`, the next worker with enough free slots. With it, the best of the next few. The first candidate rotates, so that
   * equally good workers share the work.
   *
   * @see Mitzenmacher, "The Power of Two Choices in Randomized Load Balancing", 2001
   */
  #search<Worker extends Load>(
    among: Candidates<Worker>,
    slots: number,
    isBetter?: IsBetter,
  ): Worker | undefined {
    const { groups, open } = among;
    const total = workerCount(among);
    const start = total === 0 ? 0 : this.#position % total;
    let best: Worker | undefined;
    let candidateCount = 0;
    // The workers from `start` to the end of the list, and then those before it. `offset` is the position of a group's first worker.
    for (let lap = 0, offset = 0; lap < 2; lap += 1) {
      for (const group of groups) {
        const { workers } = group;
        const isOpen = group.freeCount > 0 && open?.has(group) !== false;
        const end = isOpen ? Math.min(workers.length, start + total - offset) : 0;
        for (let index = Math.max(0, start - offset); index < end; index += 1) {
          const worker = workers[index];
          if (worker === undefined || !group.hasFree(worker, slots)) continue;
          if (isBetter === undefined) {
            this.#position = offset + index + 1;
            return worker;
          }
          this.#position = start + 1;
          if (best === undefined || isBetter(worker, best)) best = worker;
          if ((candidateCount += 1) === CANDIDATES_MAX) return best;
        }
        offset += workers.length;
      }
    }
    return best;
  }
}

function workerCount<Worker>({ groups }: Candidates<Worker>): number {
  let count = 0;
  for (const { workers } of groups) count += workers.length;
  return count;
}

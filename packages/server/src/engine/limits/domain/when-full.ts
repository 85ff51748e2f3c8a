/**
 * Decides what happens to new jobs at a cap: a limit whose `whenFull` is `refuse`, `drop` or `replace`.
 *
 * A cap counts all unfinished jobs of the key, and not only the running ones. Otherwise the second submit of a double click would be
 * refused or accepted depending on how fast the workers are. The caller has locked the keys, and carries out the decision.
 *
 * Only submitted jobs and the jobs of app events are decided here. The jobs of steps and schedules always wait. The limits of runs use the
 * same choices, but are decided in workflows/limits.
 */
import { RUN_OPTIONS } from "@baton/sdk/internal";

/** At the limit, a new job waits, is refused, ends at once as cancelled, or replaces the oldest job. */
export const WHEN_FULL = RUN_OPTIONS.whenFull.choices;
export type WhenFull = (typeof WHEN_FULL)[number];

/** A job's key in a limit whose `whenFull` is not `wait`. */
export interface Cap {
  readonly key: string;
  /** The limit's name. */
  readonly limit: string;
  readonly permits: number;
  readonly whenFull: Exclude<WhenFull, "wait">;
}

/** What a new job is submitted as, where that limits its effect on other jobs. */
export interface Submitter {
  readonly task?: string | undefined;
  /** The tasks that the caller is restricted to. Absent: all. */
  readonly callerTasks?: ReadonlySet<string> | undefined;
  /**
   * The job waits at a full limit, whatever `whenFull` says. It still counts against later jobs. It is set for the job of an app event that
   * is delivered late, or whose subscription does not have `applyWhenFull`.
   */
  readonly alwaysWaits?: boolean | undefined;
}

/** An unfinished job with a key. */
export interface CapMember {
  readonly jobId: string;
  readonly task?: string | undefined;
  readonly permits: number;
  /** Whether a new job may replace it. Steps of workflows and jobs of schedules belong to their owners, and are never replaced. */
  readonly isReplaceable: boolean;
  /** Whether its cancellation has been requested. */
  readonly isStopping: boolean;
}

export interface CapKey {
  readonly count: number;
  /** The oldest first. */
  readonly members: readonly CapMember[];
}

/** A cap that has no room for a new job. */
export interface ReachedCap extends Cap {
  readonly count: number;
  /** Permits of the unfinished jobs. */
  readonly taken: number;
}

export interface CapDecision {
  /** `refused` and `dropped` are keyed by the ids of new jobs. */
  readonly refused: ReadonlyMap<string, ReachedCap>;
  readonly dropped: ReadonlyMap<string, ReachedCap>;
  /** Keyed by the ids of the jobs to cancel. Some of them can be new jobs of the same call. */
  readonly replaced: ReadonlyMap<string, ReachedCap & { readonly byJobId: string }>;
}

/**
 * Decides about new jobs in their order. Each job that is accepted counts against the jobs after it.
 *
 * It keeps running sums, because a bulk can bring thousands of jobs for a key that already has thousands.
 *
 * @param keys the keys whose limits still exist
 */
export function decideCaps(
  jobs: readonly (Submitter & { readonly id: string; readonly caps: readonly Cap[] })[],
  keys: ReadonlyMap<string, CapKey>,
): CapDecision {
  const tallies = new KeyTallies(keys);
  const refused = new Map<string, ReachedCap>();
  const dropped = new Map<string, ReachedCap>();
  const replaced = new Map<string, ReachedCap & { readonly byJobId: string }>();
  for (const { id, caps, task, callerTasks, alwaysWaits } of jobs) {
    const reached = alwaysWaits === true ? [] : caps.flatMap((cap) => tallies.reachedBy(cap) ?? []);
    const refusal = reached.find(({ whenFull }) => whenFull === "refuse");
    const drop = reached.find(({ whenFull }) => whenFull === "drop");
    if (refusal !== undefined) refused.set(id, refusal);
    else if (drop !== undefined) dropped.set(id, drop);
    // A job that one cap refuses or drops will not run, so it must neither count against later jobs nor cancel jobs through another cap.
    // For a refused job, `settleCapped` would skip those cancels anyway. A dropped job is inserted, so it would really cancel them.
    if ((refusal ?? drop) !== undefined) continue;
    for (const cap of reached) {
      for (
        let still = tallies.reachedBy(cap);
        still !== undefined;
        still = tallies.reachedBy(cap)
      ) {
        const jobId = tallies.replaceOldest(cap.key, callerTasks);
        // No job is left that this caller may replace. The new job is accepted, and waits for a permit.
        if (jobId === undefined) break;
        replaced.set(jobId, { ...still, byJobId: id });
      }
    }
    for (const { key, permits } of caps) {
      tallies.add(key, { jobId: id, task, permits, isReplaceable: true, isStopping: false });
    }
  }
  return { refused, dropped, replaced };
}

interface KeyTally {
  readonly count: number;
  readonly members: CapMember[];
  /** Permits of all members. */
  taken: number;
  /** Permits of the members that are neither stopping nor replaced. */
  staying: number;
  /** For each set of tasks that a caller is restricted to, the index at which the search for a job to replace continues. */
  readonly next: Map<Submitter["callerTasks"], number>;
}

/** The unfinished jobs of keys, with the sums of their permits. */
class KeyTallies {
  readonly #tallies = new Map<string, KeyTally>();
  /** For each job that is neither stopping nor replaced, its permits in each key. Replacing the job frees all of them. */
  readonly #staying = new Map<string, { readonly tally: KeyTally; readonly permits: number }[]>();

  constructor(keys: ReadonlyMap<string, CapKey>) {
    for (const [key, { count, members }] of keys) {
      this.#tallies.set(key, { count, members: [], taken: 0, staying: 0, next: new Map() });
      for (const member of members) this.add(key, member);
    }
  }

  add(key: string, member: CapMember): void {
    const tally = this.#tallies.get(key);
    if (tally === undefined) return;
    const { jobId, permits, isStopping } = member;
    tally.members.push(member);
    tally.taken += permits;
    if (isStopping) return;
    tally.staying += permits;
    const known = this.#staying.get(jobId);
    if (known === undefined) this.#staying.set(jobId, [{ tally, permits }]);
    else known.push({ tally, permits });
  }

  /** @returns undefined when there is room */
  reachedBy(cap: Cap): ReachedCap | undefined {
    const tally = this.#tallies.get(cap.key);
    if (tally === undefined) return undefined;
    // `replace` ignores jobs that are already stopping: the new job only waits for their end, and need not cancel another job. For `refuse`
    // and `drop`, such jobs count until they have ended.
    const taken = cap.whenFull === "replace" ? tally.staying : tally.taken;
    return taken + cap.permits <= tally.count ? undefined : { ...cap, count: tally.count, taken };
  }

  /**
   * Marks the oldest job of a key as replaced. It skips jobs that have an owner, that are already stopping or replaced, or whose task the
   * caller has no access to.
   *
   * @returns the job's id; undefined when there is no such job
   */
  replaceOldest(key: string, callerTasks: Submitter["callerTasks"]): string | undefined {
    const tally = this.#tallies.get(key);
    if (tally === undefined) return undefined;
    for (let index = tally.next.get(callerTasks) ?? 0, member; (member = tally.members[index]);) {
      tally.next.set(callerTasks, (index += 1));
      const { jobId, task = "", isReplaceable } = member;
      const taken = this.#staying.get(jobId);
      if (!isReplaceable || callerTasks?.has(task) === false || taken === undefined) continue;
      this.#staying.delete(jobId);
      for (const { tally: of, permits } of taken) of.staying -= permits;
      return jobId;
    }
    return undefined;
  }
}

/** One sentence. Example: `The limit "imports" is reached for "42": unfinished jobs take 5 of 5.` */
export function reachedText({ limit, key, taken, count }: ReachedCap): string {
  const value = key.slice(key.indexOf(":") + 1);
  const ofKey = value === "" ? "" : ` for ${JSON.stringify(value)}`;
  return `The limit ${JSON.stringify(limit)} is reached${ofKey}: unfinished jobs take ${taken} of ${count}.`;
}

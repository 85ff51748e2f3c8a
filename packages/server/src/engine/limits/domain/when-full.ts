/**
 * Decides what becomes of new jobs whose limits are reached, where that is not waiting. All jobs with the key count that have not ended,
 * so that the answer does not depend on how fast workers are.
 */
import { RUN_OPTIONS } from "@baton/sdk/internal";

/** At the limit, a new job waits, is refused, ends at once as cancelled, or takes the place of the oldest one. */
export const WHEN_FULL = RUN_OPTIONS.whenFull.choices;
export type WhenFull = (typeof WHEN_FULL)[number];

/** A limit of a job that does not let it wait. */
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
  /** The job waits at a full limit, whatever `whenFull` says. It still counts against later jobs. */
  readonly alwaysWaits?: boolean | undefined;
}

/** An unfinished job with a key. */
export interface CapMember {
  readonly jobId: string;
  readonly task?: string | undefined;
  readonly permits: number;
  /** Whether a new job may take its place: steps of workflows and jobs of schedules belong to others, and some end already. */
  readonly isReplaceable: boolean;
  /** Whether it was told to stop. */
  readonly isStopping: boolean;
}

export interface CapKey {
  readonly count: number;
  /** The oldest first. */
  readonly members: readonly CapMember[];
}

/** Why a job does not stay. */
export interface ReachedCap extends Cap {
  readonly count: number;
  /** Permits of the unfinished jobs. */
  readonly taken: number;
}

export interface CapDecision {
  /** By ids of new jobs. */
  readonly refused: ReadonlyMap<string, ReachedCap>;
  readonly dropped: ReadonlyMap<string, ReachedCap>;
  /** By ids of jobs that make room; some may be new themselves. */
  readonly replaced: ReadonlyMap<string, ReachedCap & { readonly byJobId: string }>;
}

/**
 * Decides about new jobs in their order. Sums are kept, not made anew: a bulk may bring thousands of jobs for a key with thousands.
 *
 * @param keys those whose limits exist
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
    if ((refusal ?? drop) !== undefined) continue;
    for (const cap of reached) {
      for (
        let still = tallies.reachedBy(cap);
        still !== undefined;
        still = tallies.reachedBy(cap)
      ) {
        const jobId = tallies.replaceOldest(cap.key, callerTasks);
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
  /** The same without those that stop or are replaced. */
  staying: number;
  /** By the caller's tasks: members before this one make no room any more. */
  readonly next: Map<Submitter["callerTasks"], number>;
}

/** The unfinished jobs of keys, with the sums of their permits. */
class KeyTallies {
  readonly #tallies = new Map<string, KeyTally>();
  /** What each job that stays takes. */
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
    // Of those that are replaced already, some still run: they make room only for jobs that wait for that.
    const taken = cap.whenFull === "replace" ? tally.staying : tally.taken;
    return taken + cap.permits <= tally.count ? undefined : { ...cap, count: tally.count, taken };
  }

  /** Makes the oldest job with a key give way that can. @returns its id; undefined when there is none */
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

/** One sentence. Example: `The limit "imports" is reached for "42": 5 of 5 are unfinished.` */
export function reachedText({ limit, key, taken, count }: ReachedCap): string {
  const value = key.slice(key.indexOf(":") + 1);
  const ofKey = value === "" ? "" : ` for ${JSON.stringify(value)}`;
  return `The limit ${JSON.stringify(limit)} is reached${ofKey}: unfinished jobs take ${taken} of ${count}.`;
}

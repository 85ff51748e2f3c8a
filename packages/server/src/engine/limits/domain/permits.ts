/**
 * Decides which jobs get permits and start, and when the others can try again. The caller has locked the keys, and writes the result.
 *
 * A job starts only if all its keys allow it, and then takes the permits of all of them. A key blocks a job if it is paused or closed, if
 * too few permits are free, if its rate is used up, or if it is ordered and the job's ticket is not the first. A blocked job takes nothing,
 * and the jobs behind it are still considered. The limits of steps use the same arithmetic, through {@link waitMs} and {@link after}.
 */
import { RATE_MS_MAX } from "../../../base/limits.ts";
import type { Permits } from "./job-limit.ts";
import type { JobRate } from "./limit-view.ts";
import type { TaskBatch } from "../../queues/domain/task-view.ts";

/** The state of a key and the settings of its limit, read while the key is locked. */
export interface PermitKey {
  /** Absent: any number of jobs. */
  readonly count?: number | undefined;
  readonly inUse: number;
  /** The items of a batch take its permits once. */
  readonly countsBatches?: boolean | undefined;
  /** Whether the limit covers only one task, see {@link forBatches}. */
  readonly isOfOneTask?: boolean | undefined;
  /** In an ordered key, the only job that may start. Absent: the key is not ordered, or has no tickets. */
  readonly firstId?: string | undefined;
  /** In an ordered key that counts batches, the id of the job directly before each job. A job may start in that job's batch. */
  readonly predecessors?: ReadonlyMap<string | undefined, string | undefined> | undefined;
  /**
   * Set by {@link forBatches} for a rate that counts items. `permits` is how many the rate grants to one batch at once. `returningTimes`
   * multiplies the number of parked jobs that are woken for it.
   */
  readonly together?: { readonly permits: number; readonly returningTimes: number };
  /** The ids of the snoozed jobs that have a reservation in this key. */
  readonly reservedBy?: readonly string[] | undefined;
  /** Whether jobs may be parked for the key. It can still be true after the last of them has left. */
  readonly hasWaiting?: boolean | undefined;
  /** Whether the key has a floor that parking a job must lower. See store/parked-floor.ts. */
  readonly hasParkedFloor?: boolean | undefined;
  /** Whether jobs are parked until their tickets in this key are first. */
  readonly hasFollowers?: boolean | undefined;
  readonly rate?: JobRate | undefined;
  /** Milliseconds until the rate plans the next start, see {@link waitMs}. Negative: that time has passed. Absent: no job has started. */
  readonly nextInMs?: number | undefined;
  /** Milliseconds until the key opens again, after a handler has thrown `RateLimited` or its breaker has tripped. */
  readonly closedForMs?: number | undefined;
  /** The most jobs that its breaker lets run at the same time. */
  readonly concurrency?: number | undefined;
  /** Whether a pause keeps its jobs from starting. */
  readonly isHeld?: boolean | undefined;
  /** How many permits the largest job needs that was parked because too few were free, or for a rate without a count. */
  readonly larger?: number | undefined;
  /** How many permits smaller jobs have taken since a large job was parked. */
  readonly overtaken?: number | undefined;
  /** The time of the database's clock, in milliseconds since 1970: for rates that count in windows. */
  readonly clockMs?: number | undefined;
}

/** When the jobs that are parked for a rate or a closed key are woken, and how many of them. */
export interface Opening {
  readonly inMs: number;
  readonly jobs: number;
}

export interface PermitDecision<Job> {
  /** The jobs that start, in their order. There is at most one for each slot. */
  readonly started: readonly Job[];
  /** The jobs to park, each with its new `waits_for`. Jobs that were not examined, because the slots ran out, are in neither list. */
  readonly blocked: readonly { readonly job: Job; readonly key: string }[];
  /** By how much the permits in use grow. */
  readonly taken: ReadonlyMap<string, number>;
  /** The new times of the keys that have a rate or are closed. */
  readonly times: ReadonlyMap<
    string,
    { readonly nextInMs: number | undefined; readonly opening: Opening | undefined }
  >;
  /** The new `larger` and `overtaken` of the keys in which they have changed. */
  readonly overtaken: ReadonlyMap<string, Pick<PermitKey, "larger" | "overtaken">>;
}

/**
 * A job that is parked behind an earlier ticket has this prefix and the key in `waits_for`, so free permits do not wake it. The prefix
 * sorts after all keys. SQL statements repeat it as a literal.
 */
export const TICKET_PREFIX = "~";

/** Jobs that wait for a fast rate are woken in groups, once in this time. Otherwise 1,000 starts a second would take 1,000 transactions. */
const GROUP_MS = 100;
/** Prevents starvation: once smaller jobs have taken this many times `count` permits, they wait until the large job has its permits. */
const OVERTAKEN_TIMES = 10;
/** The fraction of a rate that may be given up to get larger batches, see {@link forBatches}. */
const RATE_LOSS_MAX = 0.1;
/** A batch has jobs of only one batch key. With such a key, this many times more parked jobs are woken, so that some fill a batch. */
export const KEYED_TIMES = 10;
/** The most parked jobs of one lane that are woken when a closed key opens or a new window begins. */
const OPENING_JOBS_MAX = 1_000;

/** Whether a job may take these permits. A job that needs more than the whole count, because the count was lowered, runs alone. */
export function isFree(key: PermitKey, permits: number): boolean {
  return waitMs(key, permits) === 0;
}

/**
 * Returns how long a key keeps a job from starting: 0 if the job may start, and infinity if other jobs or a pause must end first.
 *
 * Rates follow the generic cell rate algorithm, which stores one instant for each key.
 *
 * @see ITU-T I.371, annex A.1
 */
export function waitMs(key: PermitKey, permits: number): number {
  const { rate, nextInMs = 0, closedForMs = 0 } = key;
  if (key.isHeld === true) return Number.POSITIVE_INFINITY;
  if (closedForMs > 0) return closedForMs;
  if (isTaken(key, permits) || isSaved(key, permits)) return Number.POSITIVE_INFINITY;
  // `inUse` counts permits, so the running jobs are assumed to be as large as this one.
  if (key.inUse > ((key.concurrency ?? Infinity) - 1) * permits) return Number.POSITIVE_INFINITY;
  if (rate === undefined) return 0;
  if (rate.isWindowed === true) return windowWaitMs(key, rate, permits);
  const everyMs = rate.perMs / rate.count;
  const burst = burstOf(rate);
  // While a larger job waits for the rate, small ones wait as long. Otherwise they would take each permit as it comes, and starve that job.
  const needed = key.count === undefined ? Math.max(permits, key.larger ?? 0) : permits;
  const aheadMs = Math.max(0, nextInMs) + (Math.min(needed, burst) - burst) * everyMs;
  // Half a millisecond of tolerance, so that a rounding error does not park a job that is due.
  return aheadMs <= 0.5 ? 0 : aheadMs;
}

/** Whether too few permits are free. An unused key always has enough, or a job that needs more than a lowered count would never start. */
function isTaken({ count, inUse }: PermitKey, permits: number): boolean {
  return count !== undefined && inUse > 0 && inUse + permits > count;
}

/**
 * Whether the free permits are saved for a large job that smaller jobs have overtaken for too long. The large job may have been cancelled
 * since. So permits are saved only while other jobs run, or the key would be blocked for ever.
 */
function isSaved({ count, inUse, larger = 0, overtaken = 0 }: PermitKey, permits: number): boolean {
  return inUse > 0 && permits < larger && overtaken >= (count ?? Infinity) * OVERTAKEN_TIMES;
}

/**
 * Milliseconds since the current fixed window began.
 *
 * A windowed rate needs no counter. Each permit moves the planned start by `perMs / count` from the beginning of the window, so the
 * distance between the two says how much of the window is used.
 */
function windowAgeMs({ clockMs = 0 }: PermitKey, { perMs }: JobRate): number {
  return clockMs % perMs;
}

function windowWaitMs(key: PermitKey, rate: JobRate, permits: number): number {
  const everyMs = rate.perMs / rate.count;
  const ageMs = windowAgeMs(key, rate);
  const usedMs = Math.max(0, (key.nextInMs ?? -ageMs) + ageMs);
  // The rate may have been lowered since the job was accepted. A job that needs more than a whole window runs alone in one.
  const plannedMs = usedMs + Math.min(permits, rate.count) * everyMs;
  return plannedMs < rate.perMs + everyMs / 2 ? 0 : rate.perMs - ageMs;
}

/** The burst of a rate. It is at least the number of jobs that are woken together, or a fast rate would park most of them again. */
function burstOf({ count, perMs, burst = 1 }: JobRate): number {
  return Math.max(burst, Math.floor((count * GROUP_MS) / perMs));
}

/**
 * Adapts a rate that counts items to a batch handler.
 *
 * An evenly spaced rate grants one permit at a time, so each batch would have one item. The adapted key saves up what the rate allows
 * within the batch's `waitMs`, and grants it at once.
 *
 * A period can contain a whole burst on top of the rate. So the rate is lowered by as much as the burst is raised, and no period has more
 * starts than with single jobs. That works only for a limit of one task. The jobs of other tasks would use the full rate, and take each
 * permit before a batch has enough.
 */
export function forBatches(key: PermitKey, batch: TaskBatch): PermitKey {
  const { rate, count = Infinity } = key;
  if (rate === undefined || rate.isWindowed === true) return key;
  if (key.countsBatches === true || key.isOfOneTask !== true) return key;
  const burst = burstOf(rate);
  // A burst that the user has set is never raised.
  const gainMax = rate.burst === undefined ? Math.floor(rate.count * RATE_LOSS_MAX) : 0;
  const inWait = Math.floor((rate.count * batch.waitMs) / rate.perMs);
  const permits = Math.min(batch.size, count, inWait, burst + gainMax);
  if (permits <= 1) return key;
  const gain = Math.max(0, permits - burst);
  return {
    ...key,
    together: { permits, returningTimes: batch.key === undefined ? 1 : KEYED_TIMES },
    rate: { ...rate, count: rate.count - gain, burst: burst + gain },
  };
}

/** Within one decision, the permits that rates have granted to batches and that their items have not used yet. */
class Grants {
  readonly #wanted = new Map<string, number>();
  readonly #left = new Map<string, number>();

  constructor(jobs: readonly Candidate[]) {
    for (const { batchId, permits } of jobs) {
      if (batchId === undefined) continue;
      for (const [name, count] of Object.entries(permits ?? {})) {
        const id = `${batchId} ${name}`;
        this.#wanted.set(id, (this.#wanted.get(id) ?? 0) + count);
      }
    }
  }

  /**
   * {@link isFree} for an item of a batch. The first item asks the rate for all items that start together, and the others use that grant.
   *
   * @param id identifies the batch and the key
   */
  isFree(id: string, key: PermitKey, permits: number): boolean {
    if (!isFree({ ...key, rate: undefined }, permits)) return false;
    // While jobs are parked for the key, even a small batch must wait until the rate allows a full grant. Otherwise small batches would
    // take each permit as it comes, and the parked jobs would never find enough.
    const asked =
      key.hasWaiting === true
        ? Math.max(permits, key.together?.permits ?? 0)
        : this.#size(id, key, permits);
    return (this.#left.get(id) ?? 0) >= permits || isFree({ ...key, inUse: 0 }, asked);
  }

  take(id: string, key: PermitKey, permits: number): void {
    const left = this.#left.get(id) ?? 0;
    this.#left.set(id, (left >= permits ? left : this.#size(id, key, permits)) - permits);
    this.#wanted.set(id, (this.#wanted.get(id) ?? 0) - permits);
  }

  #size(id: string, { together }: PermitKey, permits: number): number {
    return Math.max(permits, Math.min(together?.permits ?? 0, this.#wanted.get(id) ?? 0));
  }
}

interface Candidate {
  readonly id?: string;
  readonly batchId?: string;
  readonly permits?: Permits | null | undefined;
}

/**
 * Starts jobs in their order, as long as there are slots and permits.
 *
 * @param keys the locked keys. A key that is missing belongs to a deleted limit, and blocks no job
 */
export function decidePermits<Job extends Candidate>(
  jobs: readonly Job[],
  slotCount: number,
  keys: ReadonlyMap<string, PermitKey>,
): PermitDecision<Job> {
  const now = new Map(keys);
  const started: Job[] = [];
  const blocked: { job: Job; key: string }[] = [];
  const taken = new Map<string, number>();
  const overtaken = new Map<string, Pick<PermitKey, "larger" | "overtaken">>();
  // Pairs of a batch and a key that counts batches. The first item has taken the permits for the whole batch.
  const paid = new Set<string>();
  const grants = new Grants(jobs);
  // The batch of each item that has started.
  const batchIds = new Map<string | undefined, string>();
  // In an ordered key, only the job with the first ticket may start, or an item whose predecessor has just started in the same batch. An
  // item whose predecessor is blocked, or is in another batch, would run before it or beside it.
  const isNextInOrder = ({ id, batchId }: Job, key: PermitKey | undefined): boolean =>
    (key?.firstId ?? id) === id ||
    (batchId !== undefined && batchIds.get(key?.predecessors?.get(id) ?? "") === batchId);
  for (const job of jobs) {
    if (started.length === slotCount) break;
    const all = Object.entries(job.permits ?? {});
    const wanted =
      paid.size === 0 ? all : all.filter(([name]) => !paid.has(`${job.batchId} ${name}`));
    // The order is checked in all keys, including those whose permits the batch already has. No permit stops the later items of such a
    // batch, so an item could otherwise start although an earlier job of its key is not in the batch.
    const early = all.find(([name]) => !isNextInOrder(job, keys.get(name)));
    if (early !== undefined) {
      blocked.push({ job, key: TICKET_PREFIX + early[0] });
      continue;
    }
    const full = wanted.find(([name, permits]) => {
      const key = now.get(name);
      if (key === undefined) return false;
      const seen = seenBy(job.id, key);
      return !(key.together
        ? grants.isFree(`${job.batchId} ${name}`, seen, permits)
        : isFree(seen, permits));
    });
    if (full !== undefined) {
      const [name, permits] = full;
      blocked.push({ job, key: name });
      const key = now.get(name);
      // Remember that a job with several permits is waiting, so that smaller jobs cannot overtake it for ever.
      const isShort = key?.count === undefined ? key?.rate !== undefined : isTaken(key, permits);
      if (key !== undefined && permits > (key.larger ?? 1) && isShort) {
        const larger = { larger: permits, overtaken: key.overtaken ?? 0 };
        now.set(name, { ...key, ...larger });
        overtaken.set(name, larger);
      }
      continue;
    }
    started.push(job);
    if (job.batchId !== undefined) batchIds.set(job.id, job.batchId);
    for (const [name, permits] of wanted) {
      taken.set(name, (taken.get(name) ?? 0) + permits);
      const key = now.get(name);
      if (key === undefined) continue;
      if (key.countsBatches === true && job.batchId !== undefined)
        paid.add(`${job.batchId} ${name}`);
      if (key.together) grants.take(`${job.batchId} ${name}`, key, permits);
      const next = {
        ...after(key, permits),
        reservedBy: key.reservedBy?.filter((id) => id !== job.id),
      };
      now.set(name, next);
      if (key.larger !== undefined) {
        overtaken.set(name, { larger: next.larger, overtaken: next.overtaken });
      }
    }
  }
  // No attempt ends when a rate allows the next start or a closed key opens. So such a key needs a time at which its jobs are woken.
  const awaited = Map.groupBy(blocked, ({ key }) => key);
  const times = new Map<string, { nextInMs: number | undefined; opening: Opening | undefined }>();
  for (const name of new Set([...taken.keys(), ...awaited.keys()])) {
    const key = now.get(name);
    if (key === undefined || (key.rate ?? key.closedForMs) === undefined) continue;
    // Jobs that an earlier lease has parked count too (`hasWaiting`). An opening wakes only a few jobs. If all of those start, the others
    // need the next opening, or they would wait for the end of an attempt or for the sweep, although the rate allows them.
    const isAwaited = awaited.has(name) || key.hasWaiting === true;
    // If this lease has parked none, the jobs that it has started stand for the parked ones.
    const alike = awaited.get(name)?.map(({ job }) => job) ?? started;
    const wanted = alike.flatMap(({ permits }) => permits?.[name] ?? []);
    times.set(name, {
      nextInMs: key.rate && key.nextInMs,
      opening: isAwaited ? openingOf(key, Math.min(...wanted)) : undefined,
    });
  }
  return { started, blocked, taken, times, overtaken };
}

/**
 * The key as one job sees it: each reservation counts as a permit in use. A job that has a reservation itself ignores all of them. After
 * the count was lowered there can be more reservations than permits, and those jobs would block each other for ever.
 */
function seenBy(jobId: string | undefined, key: PermitKey): PermitKey {
  const { reservedBy = [], inUse } = key;
  return reservedBy.length === 0 || reservedBy.includes(jobId ?? "")
    ? key
    : { ...key, inUse: inUse + reservedBy.length };
}

/** The key after a start that takes these permits. */
export function after(before: PermitKey, permits: number): PermitKey {
  const { rate, larger } = before;
  const key = { ...before, inUse: before.inUse + permits };
  if (larger !== undefined) {
    // The saving ends when a large job starts. It also ends when a small job starts in spite of it, which happens only in an unused key:
    // the large job has not come back, and may be gone. In a key without a count, any start shows that the large job could have started.
    const isOver =
      permits >= larger || before.count === undefined || isSaved({ ...before, inUse: 1 }, permits);
    key.larger = isOver ? undefined : larger;
    key.overtaken = isOver ? 0 : (before.overtaken ?? 0) + permits;
  }
  if (rate === undefined) return key;
  return { ...key, nextInMs: chargedMs(key, rate, permits) };
}

/** The rate's next planned start after it was charged these units. */
function chargedMs(key: PermitKey, rate: JobRate, units: number): number {
  // Unused time is not saved up: an even rate continues from this moment, and a windowed rate from the beginning of its window.
  const earliestMs = rate.isWindowed === true ? -windowAgeMs(key, rate) : 0;
  return Math.max(earliestMs, key.nextInMs ?? earliestMs) + (units * rate.perMs) / rate.count;
}

/**
 * The rate's next planned start after an attempt has used more or fewer units than its permits. A debt delays the key's later starts.
 *
 * @param extraUnits negative for a refund
 * @param ranMs how long ago the attempt began
 */
export function settledMs(
  key: PermitKey,
  rate: JobRate,
  extraUnits: number,
  ranMs: number,
): number {
  // The estimate was charged to an earlier window. A refund in the current one would let that window exceed its count.
  const isForfeit = rate.isWindowed === true && extraUnits < 0 && ranMs > windowAgeMs(key, rate);
  // The bound keeps an absurd report from exceeding what a timestamp can hold.
  return Math.min(RATE_MS_MAX * 12, chargedMs(key, rate, isForfeit ? 0 : extraUnits));
}

/**
 * When the jobs that are parked for a key should be woken. Undefined: the end of an attempt or of a pause wakes them.
 *
 * @param permits what the smallest of these jobs needs
 */
function openingOf(key: PermitKey, permits: number): Opening | undefined {
  if (key.isHeld === true) return undefined;
  // `inUse: 0` asks only for the wait of the rate or the closed key. With a full count, the wait would be infinite.
  const inMs = waitMs({ ...key, inUse: 0 }, permits);
  if (key.rate === undefined || (key.closedForMs ?? 0) > 0) {
    return inMs === 0 ? undefined : { inMs, jobs: OPENING_JOBS_MAX };
  }
  if (key.rate.isWindowed === true) {
    const jobs = Math.min(Math.ceil(key.rate.count / permits), OPENING_JOBS_MAX);
    return { inMs: Math.max(inMs, GROUP_MS), jobs };
  }
  const everyMs = key.rate.perMs / key.rate.count;
  if (key.together !== undefined) {
    const { permits: size, returningTimes } = key.together;
    // Wake the jobs only when the rate allows whole batches. Earlier, they would be parked again, or would start in small batches.
    const jobs = size * Math.ceil(GROUP_MS / everyMs / size);
    return {
      inMs: Math.max(inMs, waitMs({ ...key, inUse: 0 }, jobs)),
      jobs: jobs * returningTimes,
    };
  }
  const jobEveryMs = everyMs * permits;
  if (jobEveryMs >= GROUP_MS) return { inMs, jobs: 1 };
  return { inMs: Math.max(inMs, GROUP_MS), jobs: Math.ceil(GROUP_MS / jobEveryMs) };
}

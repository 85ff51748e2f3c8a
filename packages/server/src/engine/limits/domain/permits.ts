/** Decides which jobs may start when their limits are nearly reached. */
import type { Permits } from "./job-limit.ts";
import type { JobLimit, JobRate } from "./limit-view.ts";
import type { TaskBatch } from "../../queues/domain/task-view.ts";

/** A key as its row says while it is locked. */
export interface PermitKey {
  /** Absent: any number of jobs. */
  readonly count?: number | undefined;
  readonly inUse: number;
  /** The items of a batch take its permits once. */
  readonly countsBatches?: boolean | undefined;
  readonly isOfOneTask?: boolean | undefined;
  /** Of an ordered key: the only job that may start. */
  readonly firstId?: string | undefined;
  /** If it counts batches: for the jobs behind that one, the job before each. They may start with it. */
  readonly predecessors?: ReadonlyMap<string | undefined, string | undefined> | undefined;
  /** Of a rate that counts items, see {@link forBatches}. */
  readonly together?: { readonly permits: number; readonly returningTimes: number };
  /** Snoozed jobs in whose places no other job may start. */
  readonly keptBy?: readonly string[] | undefined;
  /** Whether jobs may wait for it. */
  readonly hasWaiting?: boolean | undefined;
  /** Whether jobs wait for their turns in it. */
  readonly hasFollowers?: boolean | undefined;
  readonly rate?: JobRate | undefined;
  /** Milliseconds until the next start is planned, see {@link waitMs}; negative when that is past; absent: none has started. */
  readonly nextInMs?: number | undefined;
  /** Milliseconds until it opens again. */
  readonly closedForMs?: number | undefined;
  /** Whether a pause keeps its jobs from starting. */
  readonly isHeld?: boolean | undefined;
  /** The permits that a job wants for which too few were free. */
  readonly larger?: number | undefined;
  /** Permits that smaller jobs have taken since then. */
  readonly overtaken?: number | undefined;
  /** The time of the database's clock, in milliseconds since 1970: for rates that count in windows. */
  readonly clockMs?: number | undefined;
}

/** When jobs that wait for a key can return, and how many. */
export interface Opening {
  readonly inMs: number;
  readonly jobs: number;
}

export interface PermitDecision<Job> {
  /** As many as there are slots, in their order. */
  readonly started: readonly Job[];
  /** Those before the last one that was looked at whose keys do not let them start. */
  readonly blocked: readonly { readonly job: Job; readonly key: string }[];
  /** By how much the permits in use grow. */
  readonly taken: ReadonlyMap<string, number>;
  /** Of keys with rates, or that are closed. */
  readonly times: ReadonlyMap<
    string,
    { readonly nextInMs: number | undefined; readonly opening: Opening | undefined }
  >;
  /** Keys for which that changed, and what it is now. */
  readonly overtaken: ReadonlyMap<string, Pick<PermitKey, "larger" | "overtaken">>;
}

/** A job that waits for its turn waits for this and the key. It sorts after all keys, and is a literal in statements. */
export const TICKET_PREFIX = "~";

/** Jobs that wait for a rate return in groups, so that a thousand a second are not a thousand transactions. */
const GROUP_MS = 100;
/** When smaller jobs have taken all permits of a key this number of times, others wait until the larger one has its own. */
const OVERTAKEN_TIMES = 10;
/** The share of a rate that larger batches may cost. */
const RATE_LOSS_MAX = 0.1;
/** A batch mixes no keys, so more jobs must return before some fill one. */
export const KEYED_TIMES = 10;
/** Jobs that return when a closed key opens. */
const OPENING_JOBS_MAX = 1_000;

/** Whether a job may take permits. One that wants more than there are, as their number was lowered, runs alone. */
export function isFree(key: PermitKey, permits: number): boolean {
  return waitMs(key, permits) === 0;
}

/**
 * How long a key keeps a job from starting: 0 when it does not, infinite when others must end.
 *
 * Rates are those of the generic cell rate algorithm, which needs one instant for each key.
 *
 * @see ITU-T I.371, annex A.1
 */
export function waitMs(key: PermitKey, permits: number): number {
  const { rate, nextInMs = 0, closedForMs = 0 } = key;
  if (key.isHeld === true) return Number.POSITIVE_INFINITY;
  if (closedForMs > 0) return closedForMs;
  if (isTaken(key, permits) || isSaved(key, permits)) return Number.POSITIVE_INFINITY;
  if (rate === undefined) return 0;
  if (rate.isWindowed === true) return windowWaitMs(key, rate, permits);
  const everyMs = rate.perMs / rate.count;
  const burst = burstOf(rate);
  // Rounding must not make a job wait for nothing.
  const aheadMs = Math.max(0, nextInMs) + (Math.min(permits, burst) - burst) * everyMs;
  return aheadMs <= 0.5 ? 0 : aheadMs;
}

/** Whether too few permits are left. */
function isTaken({ count, inUse }: PermitKey, permits: number): boolean {
  return count !== undefined && inUse > 0 && inUse + permits > count;
}

/** Whether the permits that are left are kept for a larger job. That one may be gone: so it holds only while others run. */
function isSaved({ count = 0, inUse, larger = 0, overtaken = 0 }: PermitKey, permits: number) {
  return inUse > 0 && permits < larger && overtaken >= count * OVERTAKEN_TIMES;
}

/** Milliseconds since the window began. The next start is planned as far into it as jobs have started in it. */
function windowAgeMs({ clockMs = 0 }: PermitKey, { perMs }: JobRate): number {
  return clockMs % perMs;
}

function windowWaitMs(key: PermitKey, rate: JobRate, permits: number): number {
  const everyMs = rate.perMs / rate.count;
  const ageMs = windowAgeMs(key, rate);
  const usedMs = Math.max(0, (key.nextInMs ?? -ageMs) + ageMs);
  // The rate may have been lowered since the job was accepted.
  const plannedMs = usedMs + Math.min(permits, rate.count) * everyMs;
  return plannedMs < rate.perMs + everyMs / 2 ? 0 : rate.perMs - ageMs;
}

/** At least what returns together. */
function burstOf({ count, perMs, burst = 1 }: JobRate): number {
  return Math.max(burst, Math.floor((count * GROUP_MS) / perMs));
}

/**
 * A rate that spaced the items of a batch would let each run alone. So it saves up what it allows within the batch's wait.
 *
 * A period can hold a whole burst on top of the rate, so what the burst gains the rate must lose. That needs all jobs of the key to follow
 * one rule: those of other tasks would use the full rate, and take each permit before a batch has enough.
 */
export function forBatches(key: PermitKey, batch: TaskBatch): PermitKey {
  const { rate, count = Infinity } = key;
  if (rate === undefined || rate.isWindowed === true) return key;
  if (key.countsBatches === true || key.isOfOneTask !== true) return key;
  const burst = burstOf(rate);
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

/** The permits that rates have granted to batches for items that are still to start. */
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

  /** {@link isFree} for an item: the first asks the rate for all that start together. @param id of its batch and the key */
  isFree(id: string, key: PermitKey, permits: number): boolean {
    if (!isFree({ ...key, rate: undefined }, permits)) return false;
    // Small batches would take each permit as it comes, and the waiting jobs would never find enough.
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
 * Starts jobs in their order as long as there are slots and permits.
 *
 * @param keys those that have a limit: a key that is absent lost its own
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
  const paid = new Set<string>();
  const grants = new Grants(jobs);
  const batchIds = new Map<string | undefined, string>();
  const hasTurn = ({ id, batchId }: Job, key: PermitKey | undefined): boolean =>
    (key?.firstId ?? id) === id ||
    (batchId !== undefined && batchIds.get(key?.predecessors?.get(id) ?? "") === batchId);
  for (const job of jobs) {
    if (started.length === slotCount) break;
    const all = Object.entries(job.permits ?? {});
    const wanted =
      paid.size === 0 ? all : all.filter(([name]) => !paid.has(`${job.batchId} ${name}`));
    const early = all.find(([name]) => !hasTurn(job, keys.get(name)));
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
      if (key !== undefined && permits > (key.larger ?? 1) && isTaken(key, permits)) {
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
      const next = { ...after(key, permits), keptBy: key.keptBy?.filter((id) => id !== job.id) };
      now.set(name, next);
      if (key.larger !== undefined) {
        overtaken.set(name, { larger: next.larger, overtaken: next.overtaken });
      }
    }
  }
  const awaited = Map.groupBy(blocked, ({ key }) => key);
  const times = new Map<string, { nextInMs: number | undefined; opening: Opening | undefined }>();
  for (const name of new Set([...taken.keys(), ...awaited.keys()])) {
    const key = now.get(name);
    if (key === undefined || (key.rate ?? key.closedForMs) === undefined) continue;
    const isAwaited = awaited.has(name) || key.hasWaiting === true;
    const wanted = awaited.get(name)?.map(({ job }) => job.permits?.[name] ?? 1) ?? [1];
    times.set(name, {
      nextInMs: key.rate && key.nextInMs,
      opening: isAwaited ? openingOf(key, Math.min(...wanted)) : undefined,
    });
  }
  return { started, blocked, taken, times, overtaken };
}

/** Kept places are in use, except for the jobs that keep one: there may be more of these than a lowered limit allows. */
function seenBy(jobId: string | undefined, key: PermitKey): PermitKey {
  const { keptBy = [], inUse } = key;
  return keptBy.length === 0 || keptBy.includes(jobId ?? "")
    ? key
    : { ...key, inUse: inUse + keptBy.length };
}

/** The key after a start that takes these permits. */
export function after(before: PermitKey, permits: number): PermitKey {
  const { rate, nextInMs = Number.NEGATIVE_INFINITY, larger } = before;
  const key = { ...before, inUse: before.inUse + permits };
  if (larger !== undefined) {
    const isOver = permits >= larger || isSaved({ ...before, inUse: 1 }, permits);
    key.larger = isOver ? undefined : larger;
    key.overtaken = isOver ? 0 : (before.overtaken ?? 0) + permits;
  }
  if (rate === undefined) return key;
  const everyMs = rate.perMs / rate.count;
  const earliestMs = rate.isWindowed === true ? -windowAgeMs(key, rate) : 0;
  return { ...key, nextInMs: Math.max(earliestMs, nextInMs) + permits * everyMs };
}

/** When the next jobs can start; undefined: when others end. @param permits of the smallest one */
function openingOf(key: PermitKey, permits: number): Opening | undefined {
  if (key.isHeld === true) return undefined;
  const inMs = waitMs({ ...key, inUse: 0 }, permits);
  if (key.rate === undefined || (key.closedForMs ?? 0) > 0) {
    return inMs === 0 ? undefined : { inMs, jobs: OPENING_JOBS_MAX };
  }
  if (key.rate.isWindowed === true) {
    return { inMs: Math.max(inMs, GROUP_MS), jobs: Math.min(key.rate.count, OPENING_JOBS_MAX) };
  }
  const everyMs = key.rate.perMs / key.rate.count;
  if (key.together !== undefined) {
    const { permits: size, returningTimes } = key.together;
    const jobs = size * Math.ceil(GROUP_MS / everyMs / size);
    return {
      inMs: Math.max(inMs, waitMs({ ...key, inUse: 0 }, jobs)),
      jobs: jobs * returningTimes,
    };
  }
  if (everyMs >= GROUP_MS) return { inMs, jobs: 1 };
  return { inMs: Math.max(inMs, GROUP_MS), jobs: Math.ceil(GROUP_MS / everyMs) };
}

/**
 * Which limits of a job stand for the API that answered "try again later": those with a rate, otherwise those with a key, otherwise those of
 * its task or queue. Closing all of them would stop unrelated jobs below an outer limit.
 */
export function limitsToClose<Limit extends JobLimit>(limits: readonly Limit[]): readonly Limit[] {
  const choices = [
    limits.filter(({ rate }) => rate !== undefined),
    limits.filter(({ key }) => key !== undefined),
    limits.filter(({ task, queue }) => (task ?? queue) !== undefined),
  ];
  return choices.find((some) => some.length > 0) ?? [];
}

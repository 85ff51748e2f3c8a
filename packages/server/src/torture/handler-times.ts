/** When handlers worked, from what they wrote down. */
import { END_KINDS, fenceOf, type JournalEntry } from "./journal.ts";

/** A time in which a worker's process was halted. */
export interface Halt {
  readonly pid: number;
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * A journal in which handlers of a worker that was halted for longer than its lease end where the halt begins: the job is
 * rightly given to another worker meanwhile, and what the old handler does before it hears of that cannot be kept from happening.
 */
export function withoutHaltedTime(
  journal: readonly JournalEntry[],
  halts: readonly Halt[],
  leaseMs: number,
): readonly JournalEntry[] {
  const long = halts.filter(({ fromMs, toMs }) => toMs - fromMs >= leaseMs / 2);
  if (long.length === 0) return journal;
  const startedAtMs = new Map<string, number>();
  return journal.map((entry) => {
    if (entry.kind === "started") startedAtMs.set(fenceOf(entry), entry.atMs);
    if (!END_KINDS.has(entry.kind)) return entry;
    const sinceMs = startedAtMs.get(fenceOf(entry)) ?? 0;
    const halt = long.find(
      ({ pid, fromMs }) => pid === entry.pid && sinceMs <= fromMs && fromMs <= entry.atMs,
    );
    return halt === undefined ? entry : { ...entry, atMs: halt.fromMs };
  });
}

export interface HandlerTime {
  readonly jobId: string;
  readonly attempt: number;
  readonly fromMs: number;
  /** The same as `fromMs` when its worker was killed: when is not known. */
  readonly toMs: number;
}

export function handlerTimes(journal: readonly JournalEntry[]): readonly HandlerTime[] {
  const ends = new Map(
    journal.filter(({ kind }) => END_KINDS.has(kind)).map((entry) => [fenceOf(entry), entry.atMs]),
  );
  return journal
    .filter(({ kind }) => kind === "started")
    .map((entry) => {
      const { jobId, attempt, atMs } = entry;
      return { jobId, attempt, fromMs: atMs, toMs: ends.get(fenceOf(entry)) ?? atMs };
    });
}

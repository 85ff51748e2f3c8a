/** When handlers worked, from what they wrote down. */
import { END_KINDS, fenceOf, type JournalEntry } from "./journal.ts";
import type { WorkerOutage } from "./costs/outages.ts";

/**
 * A journal in which handlers end where their worker was halted for longer than its lease, or was cut off from all servers: the job is
 * rightly given to another worker meanwhile, and what the old handler does before it hears of that cannot be kept from happening.
 */
export function withoutAbsentTime(
  journal: readonly JournalEntry[],
  outages: readonly WorkerOutage[],
  leaseMs: number,
): readonly JournalEntry[] {
  const absences = outages.filter(
    ({ kind, fromMs, toMs }) =>
      kind === "cut off" || (kind === "halted" && toMs - fromMs >= leaseMs / 2),
  );
  if (absences.length === 0) return journal;
  const startedAtMs = new Map<string, number>();
  return journal.map((entry) => {
    if (entry.kind === "started") startedAtMs.set(fenceOf(entry), entry.atMs);
    if (!END_KINDS.has(entry.kind)) return entry;
    const sinceMs = startedAtMs.get(fenceOf(entry)) ?? 0;
    const absentFromMs = absences
      .filter(({ pid = entry.pid, toMs }) => pid === entry.pid && sinceMs < toMs)
      .map(({ fromMs }) => Math.max(sinceMs, fromMs));
    return { ...entry, atMs: Math.min(entry.atMs, ...absentFromMs) };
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

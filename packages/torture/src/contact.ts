import type { JournalEntry } from "./journal.ts";

/**
 * A worker can lose its lease in a gap that is this much shorter than the lease. Its last heartbeat can be a quarter of the lease
 * older than the gap, and its server may have renewed its own lease a second before that heartbeat.
 */
const CONTACT_SLACK_MS = 3_000;

/** Instants at which a worker's lease was over, or may have been. */
export function unsafeInstants(
  journal: readonly JournalEntry[],
  leaseMs: number,
): readonly { readonly pid: number; readonly atMs: number }[] {
  const lost = journal.filter((entry) => entry.kind === "lease_lost");
  const long = gapsOf(journal).filter((gap) => !isWithinLease(gap, leaseMs));
  return [...lost, ...long.map(({ pid, toMs }) => ({ pid, atMs: toMs }))];
}

/** Whether the lease must have lasted over the gap. */
function isWithinLease(gap: Gap, leaseMs: number): boolean {
  return gap.toMs - gap.fromMs < leaseMs - CONTACT_SLACK_MS;
}

/** Times during which a worker was out of contact. */
export interface Gap {
  readonly pid: number;
  readonly fromMs: number;
  readonly toMs: number;
}

/** Of each worker, from its first failure in a row to its next connection. */
export function gapsOf(journal: readonly JournalEntry[]): readonly Gap[] {
  const since = new Map<number, number>();
  return journal.flatMap((entry): Gap[] => {
    const fromMs = since.get(entry.pid);
    if (entry.kind === "disconnected" && fromMs === undefined) since.set(entry.pid, entry.atMs);
    if (entry.kind !== "connected" || fromMs === undefined) return [];
    since.delete(entry.pid);
    return [{ pid: entry.pid, fromMs, toMs: entry.atMs }];
  });
}

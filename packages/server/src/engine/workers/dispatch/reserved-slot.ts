import type { WorkerSession } from "./worker-session.ts";

/** A slot that was promised to a job before the statement that leases it. */
export interface ReservedSlot {
  readonly session: WorkerSession;
  readonly reconcileCount: number;
  /** More than one for a job that takes several. */
  readonly slots: number;
  /** Of the session's prefetch buffer, if the job goes there and not into a free slot. */
  readonly recallCount?: number | undefined;
}

/** Books a promise that a worker has just given. */
export function reservedSlot(session: WorkerSession, slots: number): ReservedSlot {
  return { session, reconcileCount: session.reconcileCount, slots };
}

/** The same for a job that is prefetched. */
export function reservedAhead(session: WorkerSession): ReservedSlot {
  const { reconcileCount, prefetched } = session;
  return { session, reconcileCount, slots: 1, recallCount: prefetched?.recallCount };
}

/** Takes the promise back. */
export function release({ session, slots, recallCount }: ReservedSlot): void {
  if (recallCount === undefined) session.release(slots);
  else session.reserveAhead(-1);
}

import type { WorkerSession } from "./worker-session.ts";

/** A slot that is reserved for a job before the statement that leases it. */
export interface ReservedSlot {
  readonly session: WorkerSession;
  /** The session's count at the reservation. If it differs on delivery, a reconciliation may have sent the job already. */
  readonly reconcileCount: number;
  /** More than one for a job that takes several. */
  readonly slots: number;
  /** The prefetch buffer's count at the reservation. Absent: the job goes into a free slot, not into the buffer. */
  readonly recallCount?: number | undefined;
}

/** Describes slots that the caller has just reserved with `session.reserve`. */
export function reservedSlot(session: WorkerSession, slots: number): ReservedSlot {
  return { session, reconcileCount: session.reconcileCount, slots };
}

/** Describes room in the prefetch buffer that the caller has just reserved with `session.reserveAhead`. */
export function reservedAhead(session: WorkerSession): ReservedSlot {
  const { reconcileCount, prefetched } = session;
  return { session, reconcileCount, slots: 1, recallCount: prefetched?.recallCount };
}

/** Cancels the reservation. */
export function release({ session, slots, recallCount }: ReservedSlot): void {
  if (recallCount === undefined) session.release(slots);
  else session.reserveAhead(-1);
}

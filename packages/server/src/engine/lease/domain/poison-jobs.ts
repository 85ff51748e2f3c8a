/**
 * Poison jobs: jobs that were lost with their workers repeatedly. One of them may be what crashes the workers.
 *
 * After one crash nothing changes, because most crashes have other causes. With each further one a job shares its worker with
 * fewer poison jobs, and after the fourth with none. So one culprit costs a healthy job at most four of its LOST_ATTEMPTS_MAX.
 */

/** The crashes that make a job a poison job. `isPoison` and the index `job_suspect` repeat the number. */
export const POISON_CRASHES = 2;
/** Crashes after which a job runs alone. */
export const ALONE_CRASHES = 4;

/** The error of an attempt whose handler blocked its worker's event loop for longer than the lease, while no other one ran. */
export const BLOCKED = "event_loop_blocked";
/** The error of an attempt whose worker's event loop was blocked for that long while several handlers ran. */
export const BLOCKED_TOGETHER = "worker_blocked";

/** The error of an attempt whose handler was aborted because no server confirmed its worker's lease. */
export const LEASE_LOST = "lease_lost";

/** Errors of attempts that a living worker gave up, for a reason that no job causes. They count as no crash. */
export const HARMLESS_LOSSES: readonly string[] = ["worker_stopped", LEASE_LOST];

const RESERVED_MS_MIN = 60_000;

/** How many poison jobs, this one included, may run together on a worker with this number of slots. */
export function poisonJobsMax(crashCount: number, slots: number): number {
  if (crashCount >= ALONE_CRASHES) return 1;
  return Math.max(1, Math.floor(slots / (crashCount === POISON_CRASHES ? 4 : 32)));
}

/**
 * For how long after a poison job's start its worker gets no ordinary jobs. Bounded, so that a healthy job of hours does not idle
 * the only worker. Doubled with each crash, so that it outgrows the delay of a culprit that crashes late.
 */
export function reservedMs(crashCount: number): number {
  return crashCount <= POISON_CRASHES ? 0 : RESERVED_MS_MIN * 2 ** (crashCount - 3);
}

/** How long a poison job waits for the ordinary jobs of a worker to end. Then it starts beside them. */
export function drainMs(crashCount: number): number {
  return Math.min(RESERVED_MS_MIN, reservedMs(crashCount));
}

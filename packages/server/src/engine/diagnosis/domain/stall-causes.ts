/** The causes of the risk `jobs_stalled`. They need different remedies, so each text has the situation and then its own remedy. */

export const STALL_CAUSES = {
  overdue:
    "The job still waits, although its delay, queue timeout or deadline has passed. Run `baton doctor`, which shows failing background loops and quarantined jobs.",
  heldWithoutPause:
    "The job is held back, although nothing is paused. Pause the job's queue, and then resume the queue.",
  timedOut:
    "The job still runs, long after its attempt has timed out. The handler probably hangs and ignores the abort. Restart the worker that runs the job.",
  silent:
    "The job has no timeout, and has run for over a day without a heartbeat. If the handler hangs, cancel the job or restart its worker, and give the task an `attemptTimeout`. If the handler is still working, let it send heartbeats.",
  damaged:
    "The job's row is damaged, so nothing will start or end the job. Check whether the job had an effect before you submit it again.",
} as const;

/** The cause for the oldest job of a worker whose prefetched jobs wait behind its handlers. */
export function prefetchCause(worker: string, waitingCount: number): string {
  return `The worker ${worker} runs this job, and has prefetched ${waitingCount} more, which wait for a slot. If this job's handler hangs, cancel the job or restart the worker. If the worker's jobs normally take minutes, lower its \`prefetch\`.`;
}

/** Whether a job fits into the time of a worker with a deadline. `lease/store/time-fit.ts` has the same rule for leases. */

/** The next step of a function that a worker has handed over, because the step would not end before the worker's deadline. */
export interface NextStep {
  readonly name: string;
  /** 0: none. */
  readonly timeoutMs: number;
  /** The code version of that worker. Other code may give the step another timeout. */
  readonly codeVersion: string;
}

/**
 * The time for replaying a function, added to its next step's timeout. Without it, a worker would get back the function that it has just
 * handed over.
 */
export const REPLAY_MS = 250;

/** The time that the workers of a lane have. It applies only if all workers that take the lane's jobs have deadlines. */
export interface WorkerTimes {
  /** The longest lifetime of any of these workers in the last day. */
  readonly longestMs: number;
  /** The longest time that a connected worker has left. Absent: none is connected. */
  readonly leftMs: number | undefined;
}

export interface TimeNeed {
  /** 0: none. */
  readonly timeoutMs: number;
  /** The name of the next step, if the job runs a function. */
  readonly step?: string | undefined;
}

/** Why no worker has the time for a job, if that is so. */
export function missingTimeText(
  { timeoutMs, step }: TimeNeed,
  { longestMs, leftMs = Infinity }: WorkerTimes,
): string | undefined {
  const neededMs = (timeoutMs || Infinity) + (step === undefined ? 0 : REPLAY_MS);
  const subject = step === undefined ? "The job" : `The step ${JSON.stringify(step)}`;
  const need = `${subject} has ${timeoutMs === 0 ? "no timeout" : `a timeout of ${timeoutMs} ms`}`;
  const byCall = step?.endsWith(".compensate")
    ? " on the step that it undoes, compensate by a call"
    : "";
  if (neededMs > longestMs)
    return (
      `${need}, and never fits: its workers have deadlines, which left them at most ${longestMs} ms. ` +
      `Set a shorter ${step === undefined ? "attempt timeout" : "timeout"}${byCall}, or start a worker with more time.`
    );
  if (neededMs <= leftMs) return undefined;
  return `${need}, and the connected workers reach their deadlines before that. It waits for the next worker.`;
}

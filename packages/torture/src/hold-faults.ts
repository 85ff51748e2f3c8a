/** Jobs that ran though a limit or a pause was to hold them. */
import type { HandlerTime } from "./handler-times.ts";
import type { Pause } from "./interventions.ts";

/** @param keys of the jobs with a limit, by id */
export function limitFaults(
  times: readonly HandlerTime[],
  keys: ReadonlyMap<string, string>,
  permits: number,
): readonly string[] {
  const limited = times.filter(({ jobId }) => keys.has(jobId));
  return [...Map.groupBy(limited, ({ jobId }) => keys.get(jobId))].flatMap(([key, ofKey]) => {
    // An end at the same millisecond as a start comes first.
    const changes = ofKey
      .filter(({ fromMs, toMs }) => toMs > fromMs)
      .flatMap(({ jobId, fromMs, toMs }) => [
        { atMs: fromMs, by: 1, jobId },
        { atMs: toMs, by: -1, jobId },
      ])
      .sort((a, b) => a.atMs - b.atMs || a.by - b.by);
    const running = new Set<string>();
    for (const { atMs, by, jobId } of changes) {
      if (by === 1) running.add(jobId);
      else running.delete(jobId);
      if (running.size > permits) {
        const ids = [...running].join(", ");
        return [`${running.size} jobs with the limit ${key} ran at ${atMs}: ${ids}`];
      }
    }
    return [];
  });
}

/** When an attempt was given to a worker, by the clock of the database. */
export interface GivenAttempt {
  readonly jobId: string;
  readonly attempt: number;
  readonly leasedAt: Date | undefined;
}

/**
 * An attempt that was leased before a pause may begin during it. So a violation needs both a later lease and a start within the pause.
 *
 * @param attempts of jobs of the queue that was paused
 */
export function pauseFaults(
  times: readonly HandlerTime[],
  attempts: readonly GivenAttempt[],
  pauses: readonly Pause[],
): readonly string[] {
  const begins = new Map(
    times.map(({ jobId, attempt, fromMs }) => [`${jobId}/${attempt}`, fromMs]),
  );
  return attempts.flatMap(({ jobId, attempt, leasedAt }) => {
    const beganMs = begins.get(`${jobId}/${attempt}`);
    if (beganMs === undefined || leasedAt === undefined) return [];
    const pause = pauses.find(
      ({ pausedAt, fromMs, toMs }) => leasedAt > pausedAt && beganMs > fromMs && beganMs < toMs,
    );
    if (pause === undefined) return [];
    return [`job ${jobId} began ${beganMs - pause.fromMs} ms after its queue was paused`];
  });
}

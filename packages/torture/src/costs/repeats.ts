/**
 * Finds the jobs that ran again although their handlers had not failed. That loses no work, but a payment may be made twice. Baton may do
 * it only if the worker really was in trouble: never because Baton itself, or its database, was slow.
 */
import type { RecordedAttempt } from "../history.ts";
import { END_KINDS, fenceOf, type JournalEntry } from "../journal.ts";
import type { WorkerOutage } from "./outages.ts";

/** After these, Baton starts no further attempt by itself. */
const FINAL_OUTCOMES: ReadonlySet<string> = new Set(["succeeded", "cancelled"]);

export interface Repeat {
  readonly jobId: string;
  /** The attempt that was given up. */
  readonly attempt: number;
  /** The process id of the worker that ran the attempt. */
  readonly pid: number;
  /** When the attempt's handler was aborted, or else when the next attempt started. Unix time. */
  readonly givenUpAtMs: number;
  /** When the next attempt started. */
  readonly repeatedAtMs: number;
  /** The attempt's worker was not killed, stopped, halted or cut off from all servers around that time. */
  readonly wasHealthy: boolean;
  /** The next attempt started while this handler was still running in a worker that could reach a server. */
  readonly isBesideHandler: boolean;
}

/** @param leaseMs an outage counts for this long after its end: a worker that comes back can still start jobs that it has already lost */
export function findRepeats(
  journal: readonly JournalEntry[],
  outages: readonly WorkerOutage[],
  leaseMs: number,
): readonly Repeat[] {
  const ends = new Map(
    journal.filter(({ kind }) => END_KINDS.has(kind)).map((entry) => [fenceOf(entry), entry]),
  );
  const repeatOf = (start: JournalEntry, next: JournalEntry): Repeat[] => {
    const { jobId, attempt, pid } = start;
    const end = ends.get(fenceOf(start));
    const hadEnded = end !== undefined && end.atMs <= next.atMs;
    // An ordinary retry.
    if (hadEnded && end.kind === "threw") return [];
    const troubles = outages.filter(
      (outage) =>
        (outage.pid ?? pid) === pid &&
        outage.fromMs <= next.atMs &&
        start.atMs <= outage.toMs + leaseMs,
    );
    // A stopping worker is still connected. But if its handler has no end, its process may have exited before the next attempt.
    const wasConnected = troubles.every(({ kind }) => kind === "stopped" && end !== undefined);
    return [
      {
        jobId,
        attempt,
        pid,
        givenUpAtMs: hadEnded && end.kind === "aborted" ? end.atMs : next.atMs,
        repeatedAtMs: next.atMs,
        wasHealthy: troubles.length === 0,
        isBesideHandler: !hadEnded && wasConnected,
      },
    ];
  };
  const starts = journal.filter(({ kind }) => kind === "started");
  return [...Map.groupBy(starts, ({ jobId }) => jobId).values()].flatMap((own) =>
    own
      .sort((a, b) => a.attempt - b.attempt)
      .flatMap((start, index) => {
        const next = own[index + 1];
        return next === undefined ? [] : repeatOf(start, next);
      }),
  );
}

/**
 * When an operator retries a run, a step that has ended gets its next attempt under the same job id. In a journal, that looks like a
 * repeat: for example, the handler is aborted by a cancel, and starts again after the retry. The recorded outcome tells the two apart.
 *
 * @param ofSteps the repeats among the steps of runs
 * @returns those whose attempt is not recorded as the end of its job
 */
export function withoutRetriedSteps(
  ofSteps: readonly Repeat[],
  recorded: readonly Pick<RecordedAttempt, "jobId" | "attempt" | "outcome">[],
): readonly Repeat[] {
  const ended = new Set(
    recorded.filter(({ outcome = "" }) => FINAL_OUTCOMES.has(outcome)).map(fenceOf),
  );
  return ofSteps.filter((repeat) => !ended.has(fenceOf(repeat)));
}

export function repeatFaults(repeats: readonly Repeat[]): readonly string[] {
  return repeats.flatMap(({ jobId, attempt, pid, wasHealthy, isBesideHandler }) => [
    ...(wasHealthy
      ? [
          `a healthy worker keeps its job: job ${jobId}: attempt ${attempt} was repeated, though worker ${pid} was healthy`,
        ]
      : []),
    ...(isBesideHandler
      ? [
          `no retry starts beside a running handler: job ${jobId}: attempt ${attempt} was still running in worker ${pid}`,
        ]
      : []),
  ]);
}

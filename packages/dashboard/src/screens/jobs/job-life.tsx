import type { JobWithAttempts } from "../../gen/api.ts";
import fill from "../../parts/fill.module.css";
import { durationText } from "../../parts/time-text.ts";
import { ExactTime, useClockText } from "../../parts/time.tsx";
import styles from "./job-life.module.css";

interface Work {
  readonly attempt: number;
  readonly startMs: number;
  readonly endMs: number;
  readonly outcome: string | null;
}

const LOOKS: Readonly<Record<string, string | undefined>> = {
  succeeded: fill.good,
  snoozed: fill.quiet,
  cancelled: fill.quiet,
};

/** A job's time from its creation to its end, waiting apart from work. */
export function JobLife({ job }: { readonly job: JobWithAttempts }) {
  // A job that waits for its time has nothing to measure yet.
  const nowMs = Number(
    useClockText((ms) => (job.finishedAt === null ? String(ms - (ms % 1_000)) : "0")),
  );
  const startMs = Date.parse(job.createdAt);
  const endMs = job.finishedAt === null ? Math.max(nowMs, startMs) : Date.parse(job.finishedAt);
  const works = job.attempts.flatMap((attempt): readonly Work[] => {
    const from = attempt.startedAt ?? attempt.leasedAt;
    if (from === null) return [];
    const to = attempt.finishedAt === null ? endMs : Date.parse(attempt.finishedAt);
    return [
      {
        attempt: attempt.attempt,
        startMs: Date.parse(from),
        endMs: Math.max(to, Date.parse(from)),
        outcome: attempt.outcome,
      },
    ];
  });
  const workedMs = works.reduce((sum, work) => sum + work.endMs - work.startMs, 0);
  const wholeMs = Math.max(1, endMs - startMs);
  const share = (ms: number) => `${Math.min(100, Math.max(0, (100 * ms) / wholeMs))}%`;
  return (
    <figure className={styles.life} aria-label="Life of the job">
      <div className={styles.track} aria-hidden="true">
        {works.map((work) => (
          <div
            key={work.attempt}
            title={`Attempt ${work.attempt}: ${durationText(work.endMs - work.startMs)}`}
            className={`${styles.work} ${work.outcome === null ? fill.running : (LOOKS[work.outcome] ?? fill.bad)}`}
            style={{
              left: `min(${share(work.startMs - startMs)}, 100% - 4px)`,
              width: share(work.endMs - work.startMs),
            }}
          />
        ))}
      </div>
      <figcaption className={styles.legend}>
        <span>
          Created <ExactTime at={job.createdAt} />
        </span>
        <span>waited {durationText(Math.max(0, endMs - startMs - workedMs))}</span>
        {works.length > 0 && <span>worked {durationText(workedMs)}</span>}
        {job.finishedAt !== null && (
          <span>
            Finished <ExactTime at={job.finishedAt} />
          </span>
        )}
      </figcaption>
    </figure>
  );
}

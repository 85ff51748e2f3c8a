import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { explanation } from "../../api/queries.ts";
import type { Attempt } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { lazyPart } from "../../parts/lazy-part.tsx";
import { Section } from "../../parts/page.tsx";
import { StackTrace } from "../../parts/stack-trace.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import { ExactTime, Took } from "../../parts/time.tsx";
import type { Batch } from "../relations.tsx";
import table from "../../parts/table.module.css";
import styles from "./job-attempts.module.css";

const BatchOfAttempt = lazyPart(
  "its batch",
  async () => (await import("../relations.tsx")).BatchOfAttempt,
);

interface AttemptsProps {
  readonly jobId: string;
  readonly attempts: readonly Attempt[];
}

/** Every try of a job, the latest first, each with its own error. */
export function Attempts({ jobId, attempts }: AttemptsProps) {
  const [before, last] = attempts.slice(-2);
  const { data } = useQuery(explanation("jobs", jobId));
  return (
    <Section
      title="Attempts"
      beside={
        before !== undefined &&
        last !== undefined && (
          <Link
            to="/compare"
            search={{ a: `${jobId}.${before.attempt}`, b: `${jobId}.${last.attempt}` }}
          >
            Compare the last two
          </Link>
        )
      }
    >
      <AttemptList attempts={attempts} batches={data?.batches ?? []} />
    </Section>
  );
}

interface AttemptListProps extends Pick<AttemptsProps, "attempts"> {
  readonly batches?: readonly Batch[];
}

export function AttemptList({ attempts, batches }: AttemptListProps) {
  // After a repair, the attempts of a step count from 1 again.
  const items = attempts.map((attempt, index) => (
    <AttemptItem
      key={index}
      attempt={attempt}
      batch={batches?.find((one) => one.attempt === attempt.attempt)}
    />
  ));
  return (
    <ol className={table.frame} aria-label="Attempts">
      {items.toReversed()}
    </ol>
  );
}

function AttemptItem({
  attempt,
  batch,
}: {
  readonly attempt: Attempt;
  readonly batch: Batch | undefined;
}) {
  const { error, worker } = attempt;
  const from = attempt.startedAt ?? attempt.leasedAt;
  return (
    <li className={styles.attempt} id={`attempt-${attempt.attempt}`}>
      <div className={styles.line}>
        <strong>{attempt.attempt}</strong>
        <StateMark state={outcomeText(attempt)} />
        {from !== null && (
          <span className={table.soft}>
            <ExactTime at={from} />
          </span>
        )}
        {from !== null && (attempt.outcome === null || attempt.finishedAt !== null) && (
          <span className={table.soft}>
            <Took from={from} to={attempt.finishedAt} />
          </span>
        )}
        {worker !== null && <span className={table.soft}>on {worker}</span>}
      </div>
      {batch !== undefined && (
        <div className={styles.detail}>
          <BatchOfAttempt batch={batch} />
        </div>
      )}
      {error !== null && (
        <div className={styles.error}>
          <p>
            <strong>{visibleText(error.code)}</strong> {visibleText(error.message)}
          </p>
          {error.stack !== null && (
            <details>
              <summary>Stack</summary>
              <StackTrace stack={error.stack} />
            </details>
          )}
        </div>
      )}
    </li>
  );
}

/** "retry" says what followed; the attempt itself failed. */
function outcomeText({ outcome }: Attempt): string {
  return outcome === "retry" ? "failed" : (outcome ?? "running");
}

/** The figures of one task or workflow, for its own page. */
import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";

import { workHealth, type WorkHealth } from "../../api/health.ts";
import { useLacks } from "../../api/identity.ts";
import type { WorkHealthList } from "../../gen/api.ts";
import { BarChart } from "../../parts/bar-chart.tsx";
import { counted, numberText } from "../../parts/count-text.ts";
import { Note } from "../../parts/note.tsx";
import { Section } from "../../parts/page.tsx";
import { durationText } from "../../parts/time-text.ts";
import { failureRateText } from "./failure-rate.ts";
import { PeriodChoice, usePeriod } from "./period-choice.tsx";
import styles from "../overview.module.css";

/** Stands above the charts of a task. */
export function TaskFigures({ task }: { readonly task: string }) {
  const { period } = usePeriod();
  const { data } = useQuery(workHealth("tasks", period, task));
  const health = data?.items.find(({ name }) => name === task);
  if (health === undefined) return <PartialNote of="tasks" list={data} />;
  return (
    <>
      <PartialNote of="tasks" list={data} />
      <Figures health={health} task={task} />
    </>
  );
}

export function WorkflowFigures({ workflow }: { readonly workflow: string }) {
  const { period, title, spanMs } = usePeriod();
  const { data } = useQuery({
    ...workHealth("workflows", period, workflow),
    enabled: !useLacks("runs:read"),
  });
  if (data === undefined) return null;
  const health = data.items.find(({ name }) => name === workflow);
  return (
    <Section title={title} beside={<PeriodChoice />}>
      <PartialNote of="workflows" list={data} />
      {health === undefined ? (
        <p>No run has finished in this period.</p>
      ) : (
        <>
          <Figures health={health} />
          <BarChart
            title={`Finished per ${durationText(data.stepMs)}`}
            unit="count"
            times={[`${durationText(spanMs)} ago`, "now"]}
            series={[
              { name: `${numberText(health.succeeded + health.cancelled)} done`, look: "plain" },
              { name: `${numberText(health.failed)} failed`, look: "bad" },
            ]}
            bars={health.finishedTrend.map((finished, index) => {
              const failed = health.failedTrend[index] ?? 0;
              return {
                key: String(index),
                values: [finished, failed],
                title: `${numberText(finished - failed)} done, ${numberText(failed)} failed`,
              };
            })}
          />
        </>
      )}
    </Section>
  );
}

/** @param props.task absent: the figures are those of a workflow */
function Figures({ health, task }: { readonly health: WorkHealth; readonly task?: string }) {
  const { succeeded, failed, cancelled, retrying, isRetryingExact, durationMs, longestMs } = health;
  const retryingText = numberText(retrying) + (isRetryingExact ? "" : "+");
  return (
    <dl className={`${styles.numbers} ${styles.aboveCharts}`}>
      <div>
        <dt>Finished</dt>
        <dd>{numberText(succeeded + failed + cancelled)}</dd>
        <dd className={styles.beside}>
          {numberText(succeeded)} succeeded{cancelled > 0 && `, ${numberText(cancelled)} cancelled`}
        </dd>
      </div>
      <div>
        <dt>Failure rate</dt>
        <dd>{failureRateText(succeeded, failed) ?? "–"}</dd>
        <dd className={styles.beside}>
          {task === undefined ? counted(failed, "failed run") : `${counted(failed, "job")} died`}
        </dd>
      </div>
      <div>
        <dt>Retrying now</dt>
        <dd>
          {task === undefined || retrying === 0 ? (
            retryingText
          ) : (
            <Link to="/jobs" search={{ task, isRetrying: true }}>
              {retryingText}
            </Link>
          )}
        </dd>
        {retrying > 0 && (
          <dd className={styles.beside}>
            {counted(health.failedAttempts, "failed attempt", !isRetryingExact)} so far
          </dd>
        )}
      </div>
      <div>
        <dt>Mean duration</dt>
        <dd>{durationMs === null ? "–" : durationText(durationMs)}</dd>
        {longestMs !== null && <dd className={styles.beside}>longest {durationText(longestMs)}</dd>}
      </div>
    </dl>
  );
}

const PARTIAL_REASONS = {
  tasks:
    "Too many tasks have had jobs in this period for Baton to count them all. The figures may be too low, and a task without figures may have had jobs. A shorter period may be complete.",
  workflows:
    "Baton counts only the newest runs, and lists only the workflows with the most failures. The figures may be too low, and a workflow without figures may have had runs.",
};

interface PartialNoteProps {
  readonly of: keyof typeof PARTIAL_REASONS;
  readonly list: WorkHealthList | undefined;
}

export function PartialNote({ of, list }: PartialNoteProps) {
  if (list?.isPartial !== true) return null;
  return (
    <Note look="plain" title={`The figures of ${of} are incomplete`}>
      <p>{PARTIAL_REASONS[of]}</p>
    </Note>
  );
}

import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { serverNow } from "../../api/client.ts";
import { jobHistory, type JobsOf } from "../../api/queries.ts";
import type { JobHistory } from "../../gen/api.ts";
import { numberText } from "../../parts/count-text.ts";
import { Section } from "../../parts/page.tsx";
import { instantText } from "../../parts/time-text.ts";
import { usePreference } from "../../preferences.ts";
import styles from "./job-flow.module.css";

const DAY_MS = 24 * 60 * 60_000;

interface JobFlowProps {
  readonly of?: JobsOf;
  /** Beside the title. */
  readonly beside?: ReactNode;
}

type Step = JobHistory["items"][number];

/** When jobs ended in the last 24 hours, and when some died: each red bar leads to them. */
export function JobFlow({ of = {}, beside }: JobFlowProps) {
  const { data } = useQuery({ ...jobHistory(of), placeholderData: keepPreviousData });
  // A choice of tasks must stay when the chosen one had no jobs.
  if (data === undefined || (data.items.length === 0 && beside === undefined)) return null;
  const steps = stepsOf(data);
  const doneMax = Math.max(1, ...steps.map(doneCount));
  const deadMax = Math.max(1, ...steps.map(({ dead }) => dead));
  const sum = (count: (step: Step) => number) =>
    numberText(steps.reduce((total, step) => total + count(step), 0));
  return (
    <Section title="Last 24 hours" beside={beside}>
      <figure className={styles.frame}>
        <figcaption className={styles.legend}>
          <span className={styles.doneMark}>{sum(doneCount)} done</span>
          <span className={styles.deadMark}>{sum(({ dead }) => dead)} dead</span>
        </figcaption>
        <div className={styles.chart}>
          {steps.map((step) => (
            <Column key={step.at} step={step} stepMs={data.stepMs} of={of}>
              <span
                className={styles.done}
                style={{ height: `${(100 * doneCount(step)) / doneMax}%` }}
              />
              <span className={styles.dead} style={{ height: `${(100 * step.dead) / deadMax}%` }} />
            </Column>
          ))}
        </div>
        <div className={styles.axis} aria-hidden="true">
          <span>24 h ago</span>
          <span>now</span>
        </div>
      </figure>
    </Section>
  );
}

interface ColumnProps {
  readonly step: Step;
  readonly stepMs: number;
  readonly of: JobsOf;
  readonly children: ReactNode;
}

/** Both bars of a step. With dead jobs it is a link to them. */
function Column({ step, stepMs, of, children }: ColumnProps) {
  const zone = usePreference("zone");
  const finishedBefore = new Date(Date.parse(step.at) + stepMs).toISOString();
  const times = [step.at, finishedBefore].map((at) => instantText(at, zone).slice(11, 16));
  const title = `${times.join(" – ")}: ${numberText(doneCount(step))} done, ${numberText(step.dead)} dead`;
  if (step.dead === 0) {
    return (
      <span className={styles.column} title={title}>
        {children}
      </span>
    );
  }
  const search = { state: ["dead"], finishedAfter: step.at, finishedBefore };
  return (
    <Link
      to="/jobs"
      search={{ ...search, ...of }}
      className={styles.column}
      title={title}
      aria-label={title}
    >
      {children}
    </Link>
  );
}

function doneCount({ succeeded, cancelled }: Step): number {
  return succeeded + cancelled;
}

/** All steps up to now, also those in which nothing happened. */
function stepsOf({ stepMs, items }: JobHistory): readonly Step[] {
  const known = new Map(items.map((item) => [Date.parse(item.at), item]));
  const lastMs = Math.floor(serverNow() / stepMs) * stepMs;
  const count = Math.ceil(DAY_MS / stepMs);
  return Array.from({ length: count }, (_, index) => {
    const atMs = lastMs - (count - 1 - index) * stepMs;
    const nothing = { submitted: 0, succeeded: 0, dead: 0, cancelled: 0 };
    return known.get(atMs) ?? { at: new Date(atMs).toISOString(), ...nothing };
  });
}

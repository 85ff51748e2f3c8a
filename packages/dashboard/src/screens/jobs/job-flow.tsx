import { keepPreviousData, useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";

import { serverNow } from "../../api/client.ts";
import { useLacks } from "../../api/identity.ts";
import { jobHistory, type JobsOf } from "../../api/queries.ts";
import type { JobHistory } from "../../gen/api.ts";
import { BarChart, type Bar } from "../../parts/bar-chart.tsx";
import { numberText } from "../../parts/count-text.ts";
import { Section } from "../../parts/page.tsx";
import { durationText, minuteText } from "../../parts/time-text.ts";
import { usePreference } from "../../preferences.ts";
import { LostCounts } from "../health/lost-counts.tsx";
import { DAY, PeriodChoice, usePeriod } from "../health/period-choice.tsx";
import styles from "./job-flow.module.css";

interface JobFlowProps {
  readonly of?: JobsOf;
  /** Beside the title. */
  readonly beside?: ReactNode;
  /** Above the charts. */
  readonly children?: ReactNode;
}

/** Finished jobs, attempts, backlog, wait and duration over time. Each red bar leads to those of its jobs that are still dead. */
export function JobFlow({ of = {}, beside, children }: JobFlowProps) {
  const { period, title, spanMs } = usePeriod();
  const enabled = !useLacks("queues:read");
  const { data } = useQuery({
    ...jobHistory(of, period),
    placeholderData: keepPreviousData,
    enabled,
  });
  if (data === undefined) return null;
  return (
    <Section title={title} beside={<PeriodChoice>{beside}</PeriodChoice>}>
      <LostCounts at={data.countsLostAt} />
      {children}
      <Charts history={data} spanMs={spanMs} of={of} />
    </Section>
  );
}

type Step = JobHistory["items"][number];

interface ChartsProps {
  readonly history: JobHistory;
  readonly spanMs: number;
  readonly of: JobsOf;
}

function Charts({ history, spanMs, of }: ChartsProps) {
  const zone = usePreference("zone");
  const steps = stepsOf(history, spanMs);
  const endOf = ({ at }: Step) => new Date(Date.parse(at) + history.stepMs).toISOString();
  const timeOf = (at: string) => minuteText(at, zone, spanMs > DAY.spanMs);
  const times = [
    ...[steps[0], steps[Math.floor(steps.length / 2)]].flatMap((step) =>
      step ? timeOf(step.at) : [],
    ),
    "now",
  ];
  const bars = (barOf: (step: Step) => Omit<Bar, "key">) =>
    steps.map((step) => {
      const bar = barOf(step);
      return {
        ...bar,
        key: step.at,
        title: `${timeOf(step.at)} – ${timeOf(endOf(step))}: ${bar.title}`,
      };
    });
  const sum = (count: (step: Step) => number) =>
    numberText(steps.reduce((total, step) => total + count(step), 0));
  const finished = bars((step) => {
    const search = { state: ["dead"], finishedAfter: step.at, finishedBefore: endOf(step), ...of };
    return {
      values: [doneCount(step) + step.dead, step.dead],
      title: `${numberText(doneCount(step))} done, ${numberText(step.dead)} died${step.dead === 0 ? "" : ". Show those that are still dead"}`,
      link: step.dead === 0 ? undefined : { to: "/jobs", search },
    };
  });
  const durations = bars(({ durationMs, longestMs }) => ({
    values: [longestMs ?? 0, durationMs ?? 0],
    title:
      durationMs === null
        ? "no attempt"
        : `mean ${durationText(durationMs)}, longest ${durationText(longestMs ?? 0)}`,
  }));
  return (
    <div className={styles.charts}>
      <BarChart
        title={`Finished per ${durationText(history.stepMs)}`}
        unit="count"
        times={times}
        bars={finished}
        series={[
          { name: `${sum(doneCount)} done`, look: "plain" },
          { name: `${sum(({ dead }) => dead)} died`, look: "bad" },
        ]}
      />
      <BarChart
        title="Attempts"
        unit="count"
        times={times}
        bars={bars((step) => ({
          values: [step.attempts ?? 0, step.unsuccessful ?? 0],
          title: `${numberText(step.unsuccessful ?? 0)} of ${numberText(step.attempts ?? 0)} failed or snoozed`,
        }))}
        series={[
          { name: `${sum(({ attempts }) => attempts ?? 0)} in all`, look: "plain" },
          {
            name: `${sum(({ unsuccessful }) => unsuccessful ?? 0)} failed or snoozed`,
            look: "warning",
          },
        ]}
      />
      <BarChart
        title="Backlog"
        unit="count"
        times={times}
        series={[{ name: "most jobs waiting", look: "strong" }]}
        bars={bars(({ backlog }) => ({ values: [backlog], title: numberText(backlog) }))}
      />
      <BarChart
        title="Wait"
        unit="duration"
        times={times}
        series={[{ name: "longest in a queue", look: "strong" }]}
        bars={bars(({ waitMs }) => ({
          values: [waitMs],
          title: waitMs === 0 ? "none" : durationText(waitMs),
        }))}
      />
      <BarChart
        title="Duration"
        unit="duration"
        times={times}
        bars={durations}
        series={[
          { name: "longest", look: "plain" },
          { name: "mean", look: "strong" },
        ]}
      />
    </div>
  );
}

function doneCount({ succeeded, cancelled }: Step): number {
  return succeeded + cancelled;
}

const NOTHING = {
  attempts: 0,
  unsuccessful: 0,
  submitted: 0,
  succeeded: 0,
  dead: 0,
  cancelled: 0,
  backlog: 0,
  waitMs: 0,
  durationMs: null,
  longestMs: null,
};
/** While another period loads, the short steps of the one before must not become thousands of bars. */
const STEPS_MAX = 100;

/** All steps up to now, also those in which nothing happened. */
function stepsOf({ stepMs, items }: JobHistory, spanMs: number): readonly Step[] {
  const known = new Map(items.map((item) => [Date.parse(item.at), item]));
  const lastMs = Math.floor(serverNow() / stepMs) * stepMs;
  const count = Math.min(STEPS_MAX, Math.ceil(spanMs / stepMs));
  return Array.from({ length: count }, (_, index) => {
    const atMs = lastMs - (count - 1 - index) * stepMs;
    return known.get(atMs) ?? { at: new Date(atMs).toISOString(), ...NOTHING };
  });
}

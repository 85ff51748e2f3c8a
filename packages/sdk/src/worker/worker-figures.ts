/** Counts what a worker does, in plain numbers, and shows them as metrics. */
import { Histogram } from "../metrics/histogram.ts";
import { metricsText } from "../metrics/metrics-text.ts";
import type { MetricFamily, Sample } from "../metrics/metrics-text.ts";
import type { Ending } from "./attempt.ts";

type OutcomeKind = Ending["kind"];

/** Upper bounds in seconds. */
const DURATION_BOUNDS = [0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10, 30, 60, 300, 1_800, 3_600];

interface TaskFigures {
  readonly byOutcome: Map<OutcomeKind, number>;
  readonly seconds: Histogram;
}

/** What a worker knows in the moment of a scrape. */
export interface WorkerReading {
  readonly figures: WorkerFigures;
  readonly slots: number;
  readonly runningCount: number;
  readonly isConnected: boolean;
}

export class WorkerFigures {
  readonly byTask = new Map<string, TaskFigures>();
  /** Answers to heartbeats and hellos. */
  contacts = 0;
  connectionLosses = 0;
  /** Times that everything was given up because no server had answered for longer than the lease. */
  leaseLosses = 0;

  /** @param tasks that the worker has: their figures begin at 0 */
  constructor(tasks: Iterable<string>) {
    for (const task of tasks) {
      this.byTask.set(task, { byOutcome: new Map(), seconds: new Histogram(DURATION_BOUNDS) });
    }
  }

  /** Counts an attempt whose handler was called. */
  ended(task: string, outcome: OutcomeKind, durationMs: number): void {
    const figures = this.byTask.get(task);
    if (figures === undefined) return;
    figures.byOutcome.set(outcome, (figures.byOutcome.get(outcome) ?? 0) + 1);
    figures.seconds.observe(durationMs / 1_000);
  }
}

/** Outcomes that have a sample from the start, so that their first increase is seen. */
const FIRST_OUTCOMES = ["succeeded", "retry", "failed"] as const satisfies readonly OutcomeKind[];

interface WorkerMetric extends Omit<MetricFamily, "samples"> {
  readonly read: (reading: WorkerReading) => readonly Sample[];
}

/** The metrics of a worker, one row each: docs/metrics.md has the same table. */
export const WORKER_METRICS: readonly WorkerMetric[] = [
  {
    name: "worker_jobs_total",
    type: "counter",
    labels: ["type", "status"],
    help: "Finished attempts, by task and outcome.",
    read: ({ figures }) =>
      [...figures.byTask].flatMap(([task, { byOutcome }]) =>
        [...new Set([...FIRST_OUTCOMES, ...byOutcome.keys()])].map((outcome) => ({
          labels: [task, outcome],
          value: byOutcome.get(outcome) ?? 0,
        })),
      ),
  },
  {
    name: "worker_job_duration_seconds",
    type: "histogram",
    labels: ["type"],
    help: "Handler duration, by task.",
    read: ({ figures }) =>
      Array.from(figures.byTask, ([task, { seconds }]) => ({ labels: [task], value: seconds })),
  },
  {
    name: "worker_jobs_active",
    type: "gauge",
    labels: [],
    help: "Handlers that run.",
    read: ({ runningCount }) => [{ value: runningCount }],
  },
  {
    name: "worker_slots",
    type: "gauge",
    labels: [],
    help: "Maximum number of concurrent handlers.",
    read: ({ slots }) => [{ value: slots }],
  },
  {
    name: "worker_is_connected",
    type: "gauge",
    labels: [],
    help: "1 while the worker is connected to a server.",
    read: ({ isConnected }) => [{ value: Number(isConnected) }],
  },
  {
    name: "worker_contacts_total",
    type: "counter",
    labels: [],
    help: "Acknowledged heartbeats.",
    read: ({ figures }) => [{ value: figures.contacts }],
  },
  {
    name: "worker_connection_losses_total",
    type: "counter",
    labels: [],
    help: "Connections that ended.",
    read: ({ figures }) => [{ value: figures.connectionLosses }],
  },
  {
    name: "worker_lease_losses_total",
    type: "counter",
    labels: [],
    help: "Lease expiries with running jobs.",
    read: ({ figures }) => [{ value: figures.leaseLosses }],
  },
];

/** @param prefix before each name */
export function workerMetricsText(reading: WorkerReading, prefix: string): string {
  return metricsText(
    WORKER_METRICS.map((metric) => ({
      ...metric,
      name: `${prefix}_${metric.name}`,
      samples: metric.read(reading),
    })),
  );
}

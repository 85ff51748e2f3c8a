/**
 * The metrics of a server, one row each: docs/metrics.md has the same table. Names and labels include those of the scheduler
 * that Baton replaces, so that its dashboards go on working.
 */
import type { Histogram, MetricFamily, Sample } from "@baton/sdk/metrics";

import type { CallTally } from "../api/call-tally.ts";
import type { BatchMeasure } from "../base/batch-measure.ts";
import { OTHER } from "../base/limits.ts";
import type { LoopTally } from "../base/loop-tally.ts";
import type { ReadReplica } from "../db/replica/read-replica.ts";
import { endedCount, type JobTally } from "../engine/outcomes/dispatch/job-tally.ts";
import type { Leaser } from "../engine/assignment/dispatch/leaser.ts";
import type { Outcomes } from "../engine/outcomes/dispatch/outcomes.ts";
import type { Submissions } from "../engine/submit/dispatch/submit.ts";
import type { Workers } from "../engine/workers/dispatch/workers.ts";
import { FINAL_STATES, type FinalState } from "../engine/jobs/domain/job.ts";
import type { ClusterReading, QueueReading } from "./cluster-figures.ts";
import type { DatabaseMeasure } from "./database-measure.ts";
import type { ProcessMeasure } from "./process-measure.ts";
import {
  harmSamples,
  kindSamples,
  riskSamples,
  setAsideSamples,
  workAtRiskSamples,
} from "./risk-samples.ts";

/** The parts of a server that count. */
export interface MetricSources {
  readonly tally: JobTally;
  readonly schedulingPolicy: string;
  readonly submissions: Pick<Submissions, "batches">;
  readonly outcomes: Pick<Outcomes, "batches" | "refusedCount" | "fallbackCount">;
  readonly leaser: Pick<Leaser, "batches" | "emptyCount" | "failedCount">;
  readonly workers: Pick<Workers, "all" | "tally" | "assignSeconds">;
  readonly lease: {
    readonly isLeader: boolean;
    readonly isValid: boolean;
  };
  /** Workers whose leases ran out, and vacuum passes. */
  readonly counts: { readonly lostWorkers: number; readonly vacuums: number };
  readonly loops: LoopTally;
  readonly databases: Readonly<Record<string, DatabaseMeasure>>;
  readonly replica?: Pick<ReadReplica, "counts" | "standbys"> | undefined;
  readonly calls: CallTally;
  readonly process: ProcessMeasure;
  /** Absent: HTTP and gRPC are not encrypted. */
  readonly certificate: { readonly expiresAt: Date } | undefined;
  readonly version: string;
}

/** What a scrape reads. */
export interface MetricReading extends MetricSources {
  /** Only on the server that answers for the cluster, once the database has answered. */
  readonly cluster: ClusterReading | undefined;
  readonly nowMs: number;
  /** Names of final states, which dashboards of other systems expect otherwise. */
  readonly stateName: (state: FinalState) => string;
}

export interface Metric extends Omit<MetricFamily, "samples"> {
  /** cluster: of all servers together, told by one of them. */
  readonly scope: "server" | "cluster";
  readonly read: (reading: MetricReading) => Iterable<Sample>;
}

type Read<From> = (from: From) => Iterable<Sample> | number;

const counter = ofServer("counter");
const gauge = ofServer("gauge");
const histogram = ofServer("histogram");

export const METRICS: readonly Metric[] = [
  // Jobs
  counter(
    "jobs_total",
    ["type", "status"],
    "Jobs by task: submitted, succeeded, dead, cancelled.",
    jobs,
  ),
  histogram(
    "job_duration_seconds",
    ["type", "status"],
    "Attempt duration, by task and status: succeeded or dead (any failure).",
    ({ tally, stateName }) =>
      [...tally.byTask].flatMap(([task, { succeededSeconds, failedSeconds }]) => [
        { labels: [task, stateName("succeeded")], value: succeededSeconds },
        { labels: [task, stateName("dead")], value: failedSeconds },
      ]),
  ),
  gauge("jobs_active", [], "Jobs leased to this server's workers.", ({ workers }) =>
    sum(workers.all(), (session) => session.held.size),
  ),
  counter("job_retries_total", ["type"], "Retried attempts.", ({ tally }) =>
    [...tally.byTask].map(([task, { retried }]) => ({ labels: [task], value: retried })),
  ),
  cluster(
    "job_queue_size",
    [],
    "Queued jobs, counted up to 100,000 for each queue and task.",
    ({ queues }) => sum(queues, (queue) => queue.queued_count),
  ),
  cluster(
    "jobs_scheduled",
    [],
    "Jobs scheduled for later, up to 100,000.",
    ({ counts }) => counts.scheduled_count,
  ),
  cluster(
    "jobs_waiting",
    [],
    "Jobs blocked by a concurrency or rate limit, up to 100,000.",
    ({ counts }) => counts.waiting_count,
  ),
  cluster(
    "jobs_dlq",
    [],
    "Jobs in the dead-letter queue, up to 100,000.",
    ({ counts }) => counts.dead_count,
  ),
  cluster("jobs_dlq_total", [], "The same as jobs_dlq.", ({ counts }) => counts.dead_count),
  counter("dlq_movements_total", [], "Jobs moved to the dead-letter queue.", ({ tally }) =>
    endedCount(tally, "dead"),
  ),

  // Queues
  cluster(
    "queue_jobs",
    ["namespace", "queue", "state"],
    "Jobs by queue: queued, running. Counted like job_queue_size.",
    ({ queues }) => [
      ...byQueue(queues, (queue) => queue.queued_count, add, "queued"),
      ...byQueue(queues, (queue) => queue.running_count, add, "running"),
    ],
  ),
  cluster(
    "queue_oldest_age_seconds",
    ["namespace", "queue"],
    "Wait time of the job at the head of a queue; 0 if empty. Jobs of paused tasks count only if there are no others.",
    ({ queues }) => byQueue(queues, (queue) => queue.waitSeconds, Math.max),
  ),
  cluster(
    "queue_is_paused",
    ["namespace", "queue"],
    "1 while a queue, its namespace or the tasks of all its queued jobs are paused.",
    ({ queues }) => byQueue(queues, (queue) => Number(queue.is_paused), Math.min),
  ),

  cluster(
    "pauses",
    ["kind"],
    "Active pauses, by kind: queues, tasks, workers, workflows, namespaces.",
    ({ counts }) =>
      (["queue", "task", "worker", "workflow", "namespace"] as const).map((kind) => ({
        labels: [kind],
        value: counts.pauses[kind] ?? 0,
      })),
  ),

  // Schedules
  cluster(
    "schedule_lateness_seconds",
    [],
    "How long the most overdue schedule has been waiting for its tick.",
    ({ counts }) => counts.schedule_lateness,
  ),

  // Workflows
  cluster(
    "runs",
    ["state"],
    "Workflow runs by state: running, paused, succeeded, failed, cancelled. Counts retained finished runs up to 100,000.",
    ({ counts }) => [
      { labels: ["running"], value: counts.running_run_count },
      { labels: ["paused"], value: counts.paused_run_count },
      { labels: ["succeeded"], value: counts.succeeded_run_count },
      { labels: ["failed"], value: counts.failed_run_count },
      { labels: ["cancelled"], value: counts.cancelled_run_count },
    ],
  ),
  cluster(
    "unresolved_steps",
    [],
    "Steps whose effects may remain, until they are undone or dismissed. Counts up to 100,000 runs.",
    ({ unresolvedCount }) => unresolvedCount,
  ),
  cluster(
    "breakers_tripped",
    [],
    "Keys of jobs and steps whose circuit breakers have tripped, up to 1,000.",
    ({ risks }) => kindSamples(risks, "breaker_tripped"),
  ),
  cluster(
    "pinned_runs_without_worker",
    [],
    "Unfinished runs that are pinned to a code version which no connected worker has. Counts up to 100 versions.",
    ({ risks }) => kindSamples(risks, "code_version_missing"),
  ),

  // Workers
  cluster(
    "workers_registered",
    [],
    "Workers that are connected or can still reconnect.",
    ({ counts }) => counts.worker_count,
  ),
  cluster(
    "workers_active",
    [],
    "Connected workers, without the servers' own.",
    ({ counts }) => counts.connected_count,
  ),
  cluster(
    "workers_failed",
    [],
    "Disconnected workers whose leases have not expired yet.",
    ({ counts }) => counts.detached_count,
  ),
  counter(
    "worker_heartbeats_total",
    ["worker_id", "status"],
    "Heartbeats by worker name: ok, or late if the lease had expired.",
    ({ workers }) =>
      [...workers.tally.all()].flatMap(({ name, heartbeats, lateHeartbeats }) =>
        byLabel({ ok: heartbeats, late: lateHeartbeats }, name),
      ),
  ),
  gauge(
    "worker_job_capacity",
    ["worker_id", "metric"],
    "Slots by worker name: max, active, available.",
    ({ workers }) =>
      [...workers.tally.all()].flatMap(({ name, sessions }) => {
        const max = sum(sessions, (session) => session.capacity);
        const active = sum(sessions, (session) => session.held.size);
        return byLabel({ max, active, available: Math.max(0, max - active) }, name);
      }),
  ),

  // Leases
  counter(
    "scheduling_attempts_total",
    ["policy", "result"],
    "Jobs that were assigned to a worker (assigned), and lease queries without a job (empty, failed).",
    ({ leaser, workers, schedulingPolicy }) => [
      { labels: [schedulingPolicy, "assigned"], value: workers.assignSeconds.count },
      { labels: [schedulingPolicy, "empty"], value: leaser.emptyCount },
      { labels: [schedulingPolicy, "failed"], value: leaser.failedCount },
    ],
  ),
  histogram(
    "scheduling_latency_seconds",
    [],
    "For each assigned job, the duration of the insert or lease query that assigned it.",
    ({ workers }) => [{ value: workers.assignSeconds }],
  ),
  counter("assignment_failures_total", ["reason"], "Failed lease queries.", ({ leaser }) => [
    { labels: ["database"], value: leaser.failedCount },
  ]),
  counter("lease_expiries_total", [], "Expired worker leases.", ({ counts }) => counts.lostWorkers),
  counter(
    "stale_writes_total",
    [],
    "Outcomes rejected because the worker no longer owned the job.",
    ({ outcomes }) => outcomes.refusedCount,
  ),
  counter(
    "outcome_fallbacks_total",
    [],
    "Outcome batches of steps and ticks that took the slow path after an error. The log has the cause.",
    ({ outcomes }) => outcomes.fallbackCount,
  ),
  counter(
    "recovery_attempts_total",
    ["reason"],
    "Attempts that were lost with their worker.",
    ({ tally }) => [{ labels: ["worker_lost"], value: tally.lostAndRetried + tally.lostAndEnded }],
  ),
  counter(
    "recovery_successes_total",
    [],
    "Lost attempts whose job was requeued.",
    ({ tally }) => tally.lostAndRetried,
  ),
  counter(
    "recovery_failures_total",
    [],
    "Lost attempts whose job reached a final state.",
    ({ tally }) => tally.lostAndEnded,
  ),

  // Batches
  histogram(
    "batch_jobs",
    ["kind"],
    "Batch size in jobs, by statement: submit, lease, end.",
    (reading) => batches(reading, ({ rows }) => rows),
  ),
  counter(
    "raft_applies_total",
    ["command", "status"],
    "Batches that changed jobs. Baton has no Raft log: PostgreSQL commits them.",
    (reading) =>
      batches(reading, ({ rows }) => rows).map(({ labels: [kind], value }) => ({
        labels: [COMMANDS[kind], "success"],
        value: value.count,
      })),
  ),
  histogram(
    "raft_apply_latency_seconds",
    [],
    "Commit latency of outcome batches.",
    ({ outcomes }) => [{ value: outcomes.batches.seconds }],
  ),
  counter(
    "raft_snapshots_total",
    [],
    "Vacuum passes of the table of live jobs.",
    ({ counts }) => counts.vacuums,
  ),
  gauge("raft_is_leader", [], "1 on the cluster leader.", ({ lease }) => Number(lease.isLeader)),

  // Background loops
  loopCounter("passes", "Passes of each background loop.", "passCount"),
  loopCounter(
    "failures",
    "Passes that failed. The log has the errors, with the field `loop`.",
    "failedCount",
  ),
  loopCounter("seconds", "Time spent in passes that have ended.", "seconds"),
  gauge(
    "loop_lag_seconds",
    ["loop"],
    "How long the oldest due item of a loop has waited, or its next successful pass is overdue.",
    ({ loops }) =>
      loops.figures().map(({ name, lagMs }) => ({ labels: [name], value: lagMs / 1_000 })),
  ),
  cluster(
    "risks",
    ["kind"],
    "Runs, tasks or other subjects whose work may be lost, doubled or stuck. Counting is bounded, for most kinds at 1,000.",
    ({ risks }) => riskSamples(risks),
  ),
  cluster(
    "risks_by_harm",
    ["harm", "kind"],
    "The same with what is at stake: `effects`, `stalled`, `failures` or `housekeeping`. Without the kinds that healthy deployments cause too.",
    ({ risks }) => harmSamples(risks),
  ),
  cluster(
    "work_at_risk",
    ["kind"],
    "A fixed subset of `risks`, for earlier alert rules. It gains no kinds.",
    ({ risks }) => workAtRiskSamples(risks),
  ),
  cluster(
    "set_aside_items",
    ["loop", "state"],
    "Quarantined items, which a loop cannot process: `retried`, or `given_up` during the last day.",
    ({ risks }) => setAsideSamples(risks),
  ),

  // Calls
  counter("rpc_requests_total", ["method", "status"], "Calls by gRPC method or HTTP route.", rpcs),
  histogram("rpc_latency_seconds", ["method"], "Request latency, excluding streams.", ({ calls }) =>
    [...calls.byMethod].flatMap(([method, { seconds }]) =>
      seconds.count === 0 ? [] : [{ labels: [method], value: seconds }],
    ),
  ),
  counter(
    "rpc_errors_total",
    ["method", "error_type"],
    "Failed requests, by error code.",
    (reading) => rpcs(reading).filter(({ labels }) => labels?.[1] !== "OK"),
  ),

  counter(
    "auth_attempts_total",
    ["result"],
    "Authentication results: success, failure (unauthenticated), denied (missing permission).",
    ({ calls }) => {
      const failure = calls.countOf("UNAUTHENTICATED", "401");
      const denied = calls.countOf("PERMISSION_DENIED", "403");
      return byLabel({ success: calls.countOf() - failure - denied, failure, denied });
    },
  ),
  counter(
    "rate_limit_hits_total",
    ["client"],
    "Requests rejected at a limit, for all clients together.",
    ({ calls }) => [{ labels: [OTHER], value: calls.countOf("RESOURCE_EXHAUSTED", "429") }],
  ),

  // Database
  gauge(
    "database_is_available",
    [],
    "1 while this server renews its lease in the database.",
    ({ lease }) => Number(lease.isValid),
  ),
  gauge(
    "database_accepts_writes",
    [],
    "0 if PostgreSQL has refused a write of this server in the last 30 seconds, because its disk is full or it is read-only.",
    ({ databases }) =>
      Number(Object.values(databases).every(({ refusedWrites }) => !refusedWrites.current())),
  ),
  histogram(
    "database_query_seconds",
    ["pool"],
    "PostgreSQL query latency, by pool: engine or API reads.",
    ({ databases }) =>
      Object.entries(databases).map(([pool, { seconds }]) => ({ labels: [pool], value: seconds })),
  ),
  counter(
    "database_errors_total",
    ["pool"],
    "Calls that failed because PostgreSQL was unavailable.",
    ({ databases }) =>
      Object.entries(databases).map(([pool, { unavailableCount }]) => ({
        labels: [pool],
        value: unavailableCount,
      })),
  ),
  gauge(
    "database_connections",
    ["pool", "state"],
    "Pool connections (used, idle) and requests waiting for one (waiting).",
    ({ databases }) =>
      Object.entries(databases).flatMap(([name, measure]) => {
        const { open, idle, waiting } = measure.pool();
        return byLabel({ used: open - idle, idle, waiting }, name);
      }),
  ),
  gauge(
    "read_replica_state",
    ["host", "state"],
    "1 for the last known state of each host of the read replica: in_use, or why it is not.",
    ({ replica }) =>
      replica?.standbys.map(({ name, state }) => ({ labels: [name, state], value: 1 })) ?? [],
  ),
  counter(
    "read_replica_reads_total",
    ["answered_by"],
    "Reads that the read replica may answer, by who did: standby or primary.",
    ({ replica }) => byLabel(replica?.counts ?? {}),
  ),
  cluster(
    "database_size_bytes",
    [],
    "Size of the database.",
    ({ database }) => database.database_bytes,
  ),
  cluster(
    "database_dead_rows",
    [],
    "Estimated dead tuples in the live jobs table.",
    ({ database }) => database.dead_rows,
  ),
  cluster(
    "database_oldest_snapshot_seconds",
    [],
    "Age of the oldest open transaction, snapshot, standby feedback or replication slot: vacuum removes nothing that is newer.",
    ({ held }) => held.vacuumSeconds,
  ),
  cluster(
    "events_held_seconds",
    [],
    "How long an open transaction has kept the oldest event from notifications and listeners.",
    ({ held }) => held.eventSeconds,
  ),
  cluster(
    "database_backends",
    ["state"],
    "PostgreSQL connections of all clients: used, max.",
    ({ database }) => byLabel({ used: database.connection_count, max: database.connections_max }),
  ),
  cluster(
    "database_transaction_age",
    [],
    "Transaction ID age. PostgreSQL stops writes near 2,000,000,000 to prevent wraparound.",
    ({ database }) => database.transaction_age,
  ),

  // Processes
  cluster("servers", [], "Running servers.", ({ counts }) => counts.server_count),
  clusterAge(),
  gauge(
    "certificate_expires_at_seconds",
    [],
    "TLS certificate expiry as a Unix timestamp. Absent without TLS.",
    ({ certificate }) =>
      certificate === undefined ? [] : [{ value: certificate.expiresAt.getTime() / 1_000 }],
  ),
  gauge("build_info", ["version"], "Always 1, labelled with the version.", ({ version }) => [
    { labels: [version], value: 1 },
  ]),
  gauge(
    "event_loop_lag_seconds",
    ["quantile"],
    "Event loop lag over the last 10 s or more, by quantile: 0.5, 0.99, 1 (maximum).",
    ({ process }) => {
      const { median, p99, max } = process.lag();
      return [
        { labels: ["0.5"], value: median },
        { labels: ["0.99"], value: p99 },
        { labels: ["1"], value: max },
      ];
    },
  ),
  counter("cpu_seconds_total", [], "CPU time of this server.", () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1e6;
  }),
  gauge("memory_bytes", [], "Resident memory of this server.", () => process.memoryUsage.rss()),
  gauge(
    "start_time_seconds",
    [],
    "Server start time as a Unix timestamp.",
    ({ process }) => process.startedAtSeconds,
  ),
];

const COMMANDS = { submit: "submit_job", lease: "assign_job", end: "complete_job" } as const;

function jobs({ tally, stateName }: MetricReading): Sample[] {
  return [...tally.byTask].flatMap(([task, { submitted, ended }]) => [
    { labels: [task, "submitted"], value: submitted },
    ...FINAL_STATES.map((state) => ({ labels: [task, stateName(state)], value: ended[state] })),
  ]);
}

function rpcs({ calls }: MetricReading): Sample[] {
  return [...calls.byMethod].flatMap(([method, { byStatus }]) =>
    Array.from(byStatus, ([status, value]) => ({ labels: [method, status], value })),
  );
}

/** One sample for each value, with its key as the last label. */
function byLabel(values: Readonly<Record<string, number>>, ...labels: readonly string[]): Sample[] {
  return Object.entries(values).map(([last, value]) => ({ labels: [...labels, last], value }));
}

function batches(
  { submissions, leaser, outcomes }: MetricReading,
  of: (measure: BatchMeasure) => Histogram,
) {
  return [
    { labels: ["submit"], value: of(submissions.batches) },
    { labels: ["lease"], value: of(leaser.batches) },
    { labels: ["end"], value: of(outcomes.batches) },
  ] as const;
}

/** Queues that share a name because there are too many are joined. */
function byQueue(
  queues: readonly QueueReading[],
  value: (queue: QueueReading) => number,
  join: (one: number, other: number) => number,
  ...more: readonly string[]
): Sample[] {
  const byName = new Map<string, { readonly labels: readonly string[]; readonly value: number }>();
  for (const queue of queues) {
    const labels = [queue.namespace, queue.queue, ...more];
    const before = byName.get(labels.join(" "));
    const own = value(queue);
    byName.set(labels.join(" "), { labels, value: before ? join(before.value, own) : own });
  }
  return [...byName.values()];
}

/** Declares metrics that each server has of its own. */
function ofServer(type: Metric["type"]) {
  return (name: string, labels: readonly string[], help: string, read: Read<MetricReading>) =>
    ({ name, labels, help, type, scope: "server", read: samplesOf(read) }) satisfies Metric;
}

function loopCounter(
  name: string,
  help: string,
  field: "passCount" | "failedCount" | "seconds",
): Metric {
  return counter(`loop_${name}_total`, ["loop"], help, ({ loops }) =>
    loops.figures().map((loop) => ({ labels: [loop.name], value: loop[field] })),
  );
}

/** A gauge of the whole cluster. */
function cluster(
  name: string,
  labels: readonly string[],
  help: string,
  read: Read<ClusterReading>,
): Metric {
  const own = gauge(name, labels, help, ({ cluster: reading }) => (reading ? read(reading) : []));
  return { ...own, scope: "cluster" };
}

function clusterAge(): Metric {
  return {
    name: "cluster_figures_age_seconds",
    labels: [],
    help: "Age of the cached cluster metrics. Grows while the database is unavailable.",
    type: "gauge",
    scope: "cluster",
    read: ({ cluster: reading, nowMs }) =>
      reading === undefined ? [] : [{ value: (nowMs - reading.atMs) / 1_000 }],
  };
}

function samplesOf<From>(read: Read<From>): (from: From) => Iterable<Sample> {
  return (from) => {
    const result = read(from);
    return typeof result === "number" ? [{ value: result }] : result;
  };
}

function sum<Item>(items: Iterable<Item>, of: (item: Item) => number): number {
  let total = 0;
  for (const item of items) total += of(item);
  return total;
}

function add(one: number, other: number): number {
  return one + other;
}

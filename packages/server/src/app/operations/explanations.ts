/** Operations that say why jobs, runs and queues do not go on, and when they will. */
import { eventsOfWork } from "../../app-events/store/delivery.ts";
import { isPermittedForAll } from "../../base/scope.ts";
import { isFinal } from "../../engine/jobs/domain/job.ts";
import { riskViews } from "../../engine/risks/domain/risk-list.ts";
import { RISK_PAYLOADS } from "../../engine/risks/domain/risk-view.ts";
import { quarantineHas } from "../../engine/background/store/quarantine.ts";
import { IN_NAMESPACE, itself, operation } from "../../base/operation.ts";
import { read } from "../../db/read.ts";
import type { JobView } from "../../engine/jobs/domain/job-view.ts";
import type { EngineContext } from "../../engine/context.ts";
import { OF_JOB, requireJob } from "../../engine/jobs/operations/job-policy.ts";
import { requireQueue } from "../../engine/queues/operations/queues.ts";
import { batchesOfJob } from "../../engine/lease/store/batch-history.ts";
import { queueLimited } from "../../engine/diagnosis/store/wait-facts.ts";
import { jobsAhead, queueMoments, queueWaiting } from "../../engine/diagnosis/store/pace.ts";
import { pauseFind } from "../../engine/pauses/store/pause.ts";
import type { WorkflowContext } from "../../workflows/context.ts";
import { unreadSignalNames } from "../../workflows/mailboxes/transactions/unread-signals.ts";
import { runGet } from "../../workflows/runs/operations/run-reads.ts";
import {
  explainJob,
  explainQueue,
  explainRun,
  explainSetAside,
  type Explanation,
  type QueueFacts,
} from "../domain/explanation.ts";
import { starterOfWork } from "../store/starter.ts";
import type { WaitReason } from "../../engine/jobs/domain/wait-reason-view.ts";

/** Waiting jobs of one task are counted up to here: up to seconds of PostgreSQL's time. */
const WAITING_MAX = 1_000_000;
/** Tasks of a queue that are looked at, those with most waiting jobs first. */
const TASKS_MAX = 50;
/** Keys of limits that jobs of a queue wait for. */
const KEYS_MAX = 50;
/** Jobs of a run that are looked at. */
const STEPS_MAX = 50;

const STARTER_NEEDS = { schedule: "schedules:read", webhook: "webhooks:read" } as const;

const READS = { ...IN_NAMESPACE, object: itself, payloads: { risks: RISK_PAYLOADS } } as const;

export const EXPLANATIONS = {
  /** Every reason why a job does not run, and when it will. @throws AppError job_not_found */
  jobExplain: operation({
    ...READS,
    ...OF_JOB,
    permission: "jobs:read",
    run: async (context: EngineContext, jobId: string): Promise<Explanation> => {
      const job = await requireJob(context, jobId);
      if (!isFinal(job.state) && (await isSetAside(context, `job ${job.id}`)))
        return withRelations(context, "job", explainSetAside("job", job.id));
      const [facts, queue] = await Promise.all([
        context.holds.factsOfJobs(context, [job]),
        aheadOf(context, job),
      ]);
      return withRelations(
        context,
        "job",
        explainJob(context.namespace, job, facts.get(job.id), queue, Date.now()),
      );
    },
  }),
  /** Every reason why a run does not go on. @throws AppError run_not_found */
  runExplain: operation({
    ...READS,
    permission: "runs:read",
    run: async (context: WorkflowContext, runId: string): Promise<Explanation> => {
      const { reads, namespaceId } = context;
      const run = await runGet(context, runId);
      if (run.state === "running" && (await isSetAside(context, `run ${run.id}`)))
        return withRelations(context, "run", explainSetAside("run", run.id));
      const jobIds = run.steps.flatMap(({ state, kind, jobId }) =>
        state === "running" && kind === "job" && jobId !== undefined ? [jobId] : [],
      );
      const isAwaiting = run.steps.some(
        (one) => one.state === "running" && one.signal !== undefined,
      );
      const [jobHolds, pauses, unreadNames] = await Promise.all([
        holdsOfSteps(context, jobIds),
        read(reads, () => pauseFind(reads, namespaceId, "workflow", run.workflow)),
        isAwaiting ? read(reads, () => unreadSignalNames(reads, namespaceId, run.id)) : [],
      ]);
      return withRelations(
        context,
        "run",
        explainRun(context.namespace, run, { pauses, jobHolds, unreadNames }),
      );
    },
  }),
  /** What holds a queue, and when it will be empty. @throws AppError queue_not_found */
  queueExplain: operation({
    ...READS,
    permission: "queues:read",
    run: async (context: EngineContext, name: string): Promise<Explanation> => {
      const { reads, holds, namespaceId } = context;
      await requireQueue(context, name);
      const [pauses, limitedIds, waiting, moments] = await Promise.all([
        read(reads, () => pauseFind(reads, namespaceId, "queue", name)),
        read(reads, () => queueLimited(reads, namespaceId, name, KEYS_MAX)),
        read(reads, () => queueWaiting(reads, namespaceId, name, WAITING_MAX)),
        read(reads, () => queueMoments(reads, namespaceId, name)),
      ]);
      const lanes = waiting.map(({ task, wants, firstId }) => ({
        queue: name,
        task,
        wants,
        id: firstId,
      }));
      const [facts, limits] = await Promise.all([
        // Jobs that never fit end up at the head of their lane.
        holds.factsOfWorkers(namespaceId, lanes.slice(0, TASKS_MAX)),
        holds.limits(
          context,
          limitedIds.map((id) => ({ id, state: "waiting" })),
        ),
      ]);
      return explainQueue(
        context.namespace,
        name,
        { pauses, limits: [...limits.values()].flat() },
        waiting.map(({ task, count, firstId }) => ({ task, count, lane: facts.get(firstId) })),
        moments,
        Date.now(),
      );
    },
  }),
};

/** They are no part of `jobGet` and `runGet`, which programs poll. Items of a batch have one task, so they need no further check. */
async function withRelations(
  context: EngineContext,
  kind: "job" | "run",
  explanation: Explanation,
): Promise<Explanation> {
  const { reads, namespaceId, caller } = context;
  const id = explanation.name;
  const [found, starter, events, batches] = await Promise.all([
    context.risks.find(context, { of: { kind, id } }),
    read(reads, () => starterOfWork(reads, namespaceId, kind, id)),
    isPermittedForAll(caller, "app_events:read") ? read(reads, () => eventsOfWork(reads, id)) : [],
    kind === "job" ? read(reads, () => batchesOfJob(reads, id)) : [],
  ]);
  const isShown = starter !== undefined && isPermittedForAll(caller, STARTER_NEEDS[starter.kind]);
  return {
    ...explanation,
    risks: riskViews(found),
    starter: isShown ? starter : undefined,
    events,
    batches,
  };
}

function isSetAside({ reads }: EngineContext, item: string): Promise<boolean> {
  return read(reads, () => quarantineHas(reads, item));
}

async function aheadOf(
  { reads, namespaceId }: EngineContext,
  { id, state, queue }: JobView,
): Promise<QueueFacts> {
  if (state !== "queued") return { aheadCount: 0, moments: [] };
  const [aheadCount, moments] = await Promise.all([
    read(reads, () => jobsAhead(reads, id, WAITING_MAX)),
    read(reads, () => queueMoments(reads, namespaceId, queue)),
  ]);
  return { aheadCount, moments };
}

async function holdsOfSteps(
  context: EngineContext,
  jobIds: readonly string[],
): Promise<ReadonlyMap<string, readonly WaitReason[]>> {
  const jobs = await Promise.all(jobIds.slice(0, STEPS_MAX).map((id) => requireJob(context, id)));
  const explained = await context.holds.explain(context, jobs);
  return new Map(explained.map((job) => [job.id, job.holds ?? []]));
}

/** `/api/tasks`: workers that poll, and what they say of their tasks. */
import type { FastifyReply, FastifyRequest } from "fastify";
import { z } from "zod";

import { reasonOf } from "../../../base/error-reason.ts";
import type { HttpApp } from "../../../api/http/app.ts";
import type { LongRequests } from "../../../api/http/long-requests.ts";
import type { Operations } from "../../../app/operations.ts";
import { AppError } from "../../../base/errors.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import type { JobDelivery } from "../../../engine/workers/dispatch/worker-session.ts";
import { unpackStep } from "../../../workflows/definitions/domain/program.ts";
import { asObject } from "../domain/system-output.ts";
import { entryTaskId } from "../domain/task-id.ts";
import { hasEnded, isTask } from "../interpreter/task.ts";
import { PolledDefinitions } from "../polled-definitions.ts";
import { polledEntry, polledTask } from "../polled-task.ts";
import type { PolledWorkers } from "../polled-workers.ts";
import { read } from "./conductor-error.ts";
import { readExecution, readTask } from "./read-execution.ts";
import {
  ByReference,
  keepLogs,
  placeOf,
  readLogs,
  TaskResult,
  update,
  updateByReference,
} from "./task-updates.ts";
import { untilDecided } from "./until-blocked.ts";

export interface TaskRoutesOptions {
  readonly longRequests: LongRequests;
  readonly workers: PolledWorkers;
}

const POLL_MS_MAX = 5_000;
const POLL_MS_DEFAULT = 100;
const POLL_COUNT_MAX = 1_000;

const Type = z.object({ type: z.string() });
const PollQuery = z.object({ workerid: z.string().optional(), domain: z.string().optional() });
const BatchQuery = PollQuery.extend({
  count: z.coerce.number().int().min(1).max(POLL_COUNT_MAX).default(1),
  timeout: z.coerce.number().int().min(0).max(POLL_MS_MAX).default(POLL_MS_DEFAULT),
});
const TaskId = z.object({ taskId: z.string() });

export function taskRoutes(app: HttpApp, { longRequests, workers }: TaskRoutesOptions): void {
  const definitions = new PolledDefinitions();
  /** @returns undefined when its time is up */
  const taskOf = async (
    operations: Operations,
    job: JobDelivery,
    workerId: string | undefined,
  ): Promise<object | undefined> => {
    const { owner } = job;
    const steps = owner?.kind === "run" ? [{ runId: owner.id, step: owner.step }] : [];
    const [entry, definition] = await Promise.all([
      steps[0] &&
        operations.entryPlace(
          { ...steps[0], number: unpackStep(steps[0].step).execution },
          job.attempt === 1 ? job.id : undefined,
        ),
      definitions.find(operations, job.lane.task),
    ]);
    if (entry !== undefined && isTask(entry.head)) {
      // A rerun has given the task another job, and this one is being cancelled.
      if (entry.head.jobId !== job.id || hasEnded(entry.head)) {
        workers.giveBack([job]);
        return undefined;
      }
      workers.name(job, entryTaskId(entry.runId, entry.head));
      return polledEntry(job, entry, entry.head, { shown: definition.shown, workerId });
    }
    const [place] = await operations.polledSteps(steps);
    const task = { ...polledTask(job, place, definition, workerId), taskId: workers.idOf(job) };
    if (job.attempt - 1 <= job.failureCount + job.lostCount) return task;
    // Attempts that were neither failures nor lost show that a worker has postponed the task. Its timeout counts across those attempts.
    const timeoutMs = job.options?.attemptTimeoutMs ?? definition.timeoutMs;
    if (timeoutMs > 0 && (await timeSoFarMs(operations, job)) >= timeoutMs) {
      workers.timeOut(job);
      return undefined;
    }
    return { ...task, ...(await outputSoFar(operations, job)) };
  };
  /** Jobs as the tasks that a worker polls. One that cannot be read fails its attempt; after a refusal or an outage all go back. */
  const polledTasks = async (
    operations: Operations,
    jobs: readonly JobDelivery[],
    workerId: string | undefined,
  ): Promise<readonly object[]> => {
    const reading = jobs.map((job) =>
      taskOf(operations, job, workerId).catch((error: unknown) => {
        if (error instanceof AppError) throw error;
        app.log.error({ err: error, jobId: job.id }, "a polled task cannot be read");
        workers.fail(job, {
          code: "task_unreadable",
          message: `The task could not be handed out: ${reasonOf(error)}`,
        });
      }),
    );
    try {
      return (await Promise.all(reading)).filter((task) => task !== undefined);
    } catch (error) {
      workers.giveBack(jobs);
      throw error;
    }
  };
  const poll = async (
    { operations }: FastifyRequest,
    reply: FastifyReply,
    type: string,
    query: z.infer<typeof BatchQuery>,
  ): Promise<readonly object[]> => {
    using open = longRequests.open(reply.raw);
    const wanted = {
      task: type,
      queue: query.domain,
      name: query.workerid,
      count: query.count,
      waitMs: query.timeout,
    };
    const jobs = await workers.poll(operations, wanted, open.signal);
    return await polledTasks(operations, jobs, query.workerid);
  };

  app.get("/tasks/poll/:type", async (request, reply) => {
    const query = { ...read(PollQuery, request.query), count: 1, timeout: POLL_MS_DEFAULT };
    const [task] = await poll(request, reply, read(Type, request.params).type, query);
    return task === undefined ? reply.code(204).send() : task;
  });
  app.get("/tasks/poll/batch/:type", async (request, reply) =>
    poll(request, reply, read(Type, request.params).type, read(BatchQuery, request.query)),
  );

  const resultOf = async (operations: Operations, body: unknown): Promise<TaskResult> => {
    const result = read(TaskResult, body);
    const place = placeOf(result.taskId);
    if (place.kind === "job") await workers.requireKept(operations, place, result.workerId);
    return result;
  };
  app.post("/tasks", async ({ operations, body }, reply) => {
    const result = await resultOf(operations, body);
    await update(operations, workers, result);
    return reply.type("text/plain").send(result.taskId);
  });
  app.post("/tasks/update-v2", async (request, reply) => {
    const { operations, body } = request;
    const result = await resultOf(operations, body);
    const place = placeOf(result.taskId);
    const polled = place.kind === "job" ? place : workers.polledAs(result.taskId);
    if (polled === undefined || result.extendLease === true || result.status === "IN_PROGRESS") {
      await update(operations, workers, result);
      return reply.code(204).send();
    }
    const jobs = await workers.pollWhile(operations, polled, () =>
      update(operations, workers, result),
    );
    const [task] = await polledTasks(operations, jobs, result.workerId ?? undefined);
    return task ?? (await reply.code(204).send());
  });

  const updateNamed = ({ operations, params, body, query }: FastifyRequest) => {
    const place = read(ByReference, params);
    return updateByReference(operations, workers, place, body, read(PollQuery, query).workerid);
  };
  app.post("/tasks/:workflowId/:reference/:status", async (request, reply) => {
    const taskId = await updateNamed(request);
    return taskId === undefined ? reply.send() : reply.type("text/plain").send(taskId);
  });
  app.post("/tasks/:workflowId/:reference/:status/sync", async (request, reply) => {
    const { operations, params } = request;
    const taskId = await updateNamed(request);
    const { workflowId, reference } = read(ByReference, params);
    if (taskId !== undefined) {
      using open = longRequests.open(reply.raw);
      await untilDecided(operations, workflowId, open.signal);
      return await readExecution(operations, workflowId, true);
    }
    const message = `Found no running task ${reference} of workflow ${workflowId} to update`;
    throw new AppError("step_not_found", message);
  });

  app.get("/tasks/:taskId", async ({ operations, params }) =>
    readTask(operations, read(TaskId, params).taskId),
  );
  app.post("/tasks/:taskId/log", async ({ operations, params, body }, reply) => {
    const { taskId } = read(TaskId, params);
    const log = typeof body === "string" ? body : JSON.stringify(body);
    await keepLogs(operations, workers, taskId, [{ log }]);
    return reply.send();
  });
  app.get("/tasks/:taskId/log", async ({ operations, params }, reply) => {
    const lines = await readLogs(operations, read(TaskId, params).taskId);
    return lines.length === 0 ? reply.code(204).send() : lines;
  });
}

/** From the first poll of a task that its worker put off until this one, by the clock of the database. */
async function timeSoFarMs(operations: Operations, { id }: JobDelivery): Promise<number> {
  const attempts = await operations.attemptList(id);
  const failed = attempts.findLastIndex(
    ({ outcome }) => outcome !== undefined && outcome !== "snoozed",
  );
  const from = attempts
    .slice(failed + 1)
    .find(({ error }) => error?.code === "IN_PROGRESS")?.leasedAt;
  const to = attempts.at(-1)?.leasedAt;
  return from === undefined || to === undefined ? 0 : to.getTime() - from.getTime();
}

/** What the worker gave when it put the task off. */
async function outputSoFar(
  operations: Operations,
  { id, attempt }: JobDelivery,
): Promise<{ readonly outputData: object; readonly pollCount: number }> {
  const { error } = await operations.jobGet(id);
  const output: unknown = error?.code === "IN_PROGRESS" ? readJson(error.stack ?? "{}") : {};
  return { outputData: asObject(output), pollCount: attempt };
}

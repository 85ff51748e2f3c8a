/**
 * Answers a caller without permission with that, not with what is wrong in its body. The body is checked before an operation is
 * called.
 */
import type { FastifyRequest } from "fastify";
import type { OperationName, Operations } from "../../app/operations.ts";
import { ERRORS, type AppError } from "../../base/errors.ts";
import type { HttpApp } from "./app.ts";
import { memberOf } from "./json-body.ts";
import { answerError, asAppError } from "./problem.ts";

/** What the routes with a body call, by `operationId`: one operation, or one of several. */
export const OPERATIONS = {
  backfillSchedule: ["scheduleBackfill"],
  beginBulkChange: ["bulkCancel", "bulkRedrive"],
  cancelJob: ["cancel"],
  cancelJobs: ["cancelMany"],
  cancelRun: ["runCancel"],
  createKey: ["keyCreate"],
  pause: ["holdSet"],
  pauseQueue: ["queuePause"],
  pauseRun: ["runPause"],
  pauseSchedule: ["schedulePause"],
  planSchedule: ["schedulePlan"],
  previewSchedule: ["schedulePreview"],
  putCalendar: ["calendarPut"],
  putChannels: ["channelApply"],
  putLimit: ["limitPut"],
  putQuota: ["quotaPut"],
  putRole: ["rolePut"],
  putSchedule: ["schedulePut"],
  putSecret: ["secretPut"],
  putTask: ["taskPut"],
  putWorkflow: ["workflowPut"],
  redriveJob: ["redrive"],
  redriveJobs: ["redriveMany"],
  rerunStep: ["runRerun"],
  restartRun: ["runRestart"],
  resumeQueue: ["queueResume"],
  resumeRun: ["runResume"],
  resumeSchedule: ["scheduleResume"],
  retryRun: ["runRetry"],
  runSchedule: ["scheduleRun"],
  signalRun: ["runSignal"],
  skipStep: ["runSkip"],
  startRun: ["runStart"],
  startRuns: ["runStartMany"],
  submitJob: ["submit"],
  submitJobs: ["submit"],
  testChannel: ["channelTest"],
} as const satisfies Readonly<Record<string, readonly OperationName[]>>;

/** For all routes of `app`. */
export function refuseFirst(app: HttpApp): void {
  app.setErrorHandler((error, request, reply) => {
    const known = asAppError(error, request);
    const isOfRequest = ERRORS[known.code].http === 400;
    answerError((isOfRequest && refusalOf(request)) || known, request, reply);
  });
}

function refusalOf(request: FastifyRequest): AppError | undefined {
  const { operationId } = request.routeOptions.schema ?? {};
  // Absent for a request that was refused before its namespace was known.
  const operations: Operations | undefined = request.operations;
  if (operations === undefined || !isWithBody(operationId)) return undefined;
  const object = memberOf(request.params, "name") ?? memberOf(request.params, "id");
  return operations.refusalOf(
    OPERATIONS[operationId],
    typeof object === "string" ? object : undefined,
  );
}

function isWithBody(operationId: string | undefined): operationId is keyof typeof OPERATIONS {
  return operationId !== undefined && Object.hasOwn(OPERATIONS, operationId);
}

/** Reports the declarations of a worker that were refused, and decides whether the worker may start without them. */
import { badDeclaration } from "../../app-events/declarations.ts";
import { subscriptionsOf } from "../../app-events/subscriptions-of.ts";
import { BatonError } from "../../base/errors.ts";
import { WORKFLOW, type Workflow } from "../../workflows/typed-workflow.ts";
import { messageOf } from "../job-error.ts";
import type { WorkerSettings } from "../options.ts";

/** The worker goes on with its other schedules and with its jobs. */
export function schedulesRefused(
  { logger, onError, source }: WorkerSettings,
  error: unknown,
): undefined {
  logger.error(`the schedules were refused: ${messageOf(error)}`, { source });
  onError(error, undefined);
}

/** @returns an error if the workflow declares app events: its worker would miss them, and must not start */
export function workflowRefused(
  { logger, onError }: WorkerSettings,
  workflow: Workflow,
  error: unknown,
): Error | undefined {
  logger.error(`the workflow was refused: ${messageOf(error)}`, { workflow: workflow.name });
  onError(error, undefined);
  const { declared } = workflow[WORKFLOW];
  if (declared === undefined || !(error instanceof BatonError)) return undefined;
  const { problems } = error.details;
  const field: unknown = Array.isArray(problems) && Reflect.get(Object(problems[0]), "field");
  const option = (["cancelOn", "signalOn"] as const).find((one) =>
    String(field).startsWith(`${one}[`),
  );
  return option ? badDeclaration(declared.subject, option, error.message) : error;
}

/** @returns an error, unless the worker has no subscriptions */
export function subscriptionsRefused(
  { tasks, workflows, logger, onError }: WorkerSettings,
  cause: BatonError,
): Error | undefined {
  const own = subscriptionsOf(tasks.values(), workflows);
  if (own.length === 0) return undefined;
  const { code, message, details } = cause;
  const bad = own[Number(details["index"])];
  const error = bad
    ? badDeclaration(bad.subject, "on", `on "${bad.spec.event}": ${message}`)
    : new BatonError(code, `cannot subscribe ${own[0]?.subject}: ${message}`, details, { cause });
  logger.error(error.message);
  onError(error, undefined);
  return error;
}

export function isTransient(error: Error): boolean {
  return (
    error instanceof BatonError &&
    ["unavailable", "connection_failed", "deadline_exceeded"].includes(error.code)
  );
}

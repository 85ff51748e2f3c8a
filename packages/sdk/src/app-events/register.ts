/** Tells a server that knows no manifests of the subscriptions that a worker's tasks and workflows declare. */
import { BatonError } from "../base/errors.ts";
import { openServices } from "../transport/services.ts";
import { callUnary, REPEATED, type UnaryOptions } from "../transport/unary.ts";
import type { WorkerSettings } from "../worker/options.ts";
import { WORKFLOW, type Workflow } from "../workflows/typed-workflow.ts";
import { toWireSubscription } from "./app-events.ts";
import { badDeclaration } from "./declarations.ts";
import { subscriptionsOf } from "./subscriptions-of.ts";

/** Of a worker that only asks for left-over subscriptions, and must not linger for that. */
const BRIEF: UnaryOptions = { timeoutMs: 2_000, connectTimeoutMs: 0, repeat: "once" };

/** Never rejects. @returns why its subscriptions are not in force */
export async function sendSubscriptions(settings: WorkerSettings): Promise<Error | undefined> {
  const { connection, source, version, tasks, workflows, logger } = settings;
  const own = subscriptionsOf(tasks.values(), workflows);
  const services = openServices(connection);
  try {
    const subscriptions = own.map(({ spec }) => toWireSubscription(spec));
    const request = {
      source,
      version,
      subscriptions,
      tasks: [...tasks.keys()],
      workflows: workflows.map(({ name }) => name),
    };
    const { warnings } = await callUnary(
      services,
      services.appEvents.applySubscriptions,
      request,
      own.length === 0 ? BRIEF : REPEATED,
    );
    for (const warning of warnings) logger.warn(warning);
    return undefined;
  } catch (cause) {
    return subscriptionsRefused(settings, cause);
  } finally {
    services.close();
  }
}

/** Reports it. @returns an error unless the worker has none */
export function subscriptionsRefused(
  { tasks, workflows, logger, onError }: WorkerSettings,
  cause: unknown,
): Error | undefined {
  const own = subscriptionsOf(tasks.values(), workflows);
  if (own.length === 0) return undefined;
  const { code, message, details } =
    cause instanceof BatonError ? cause : new BatonError("invalid_argument", String(cause));
  const bad = own[Number(details["index"])];
  const reason =
    code === "route_not_found"
      ? "the server has no app events; upgrade it"
      : // What a server says that does not know the field `target`.
        message.replace(
          /^task or workflow is required.*/,
          "the server takes no options in subscriptions; upgrade it",
        );
  const error = bad
    ? badDeclaration(bad.subject, "on", `on "${bad.spec.event}": ${reason}`)
    : new BatonError(code, `cannot subscribe ${own[0]?.subject}: ${reason}`, details, { cause });
  logger.error(error.message);
  onError(error, undefined);
  return error;
}

/** The refusal of a workflow, if it declares app events: its worker must then not start. */
export function refusalOfDeclared(workflow: Workflow, error: unknown): Error | undefined {
  const { declared } = workflow[WORKFLOW];
  if (declared === undefined || !(error instanceof BatonError)) return undefined;
  const { problems } = error.details;
  const field: unknown = Array.isArray(problems) && Reflect.get(Object(problems[0]), "field");
  const option = (["cancelOn", "signalOn"] as const).find((one) =>
    String(field).startsWith(`${one}[`),
  );
  return option ? badDeclaration(declared.subject, option, error.message) : error;
}

export function isTransient(error: Error): boolean {
  return (
    error instanceof BatonError &&
    ["unavailable", "connection_failed", "deadline_exceeded"].includes(error.code)
  );
}

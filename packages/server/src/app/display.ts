/**
 * Which reads a standby may answer. It takes two: the operation is listed here, and its caller says that it only passes the answer
 * on. So code that lists in order to decide reads the primary without having to know of standbys.
 */
import type { Scope } from "../base/scope.ts";
import type { EngineDependencies } from "../engine/context.ts";
import type { OperationName, Operations } from "./operations.ts";

/**
 * Through `reads`, their handlers must not write, fill a cache that decisions use, or read what each PostgreSQL server has of its own:
 * statistics, locks, sequences and the event horizon.
 */
const DISPLAYED = [
  ...(["jobList", "jobCount", "jobCounts", "jobHistory", "errorList", "queueList"] as const),
  ...(["search", "runList", "runCount", "unresolvedStepList", "workflowList"] as const),
  ...(["scheduleList", "tickList", "tickStarts", "appEventList", "auditList"] as const),
  ...(["deliveryList", "webhookDeliveryList", "undeliveredList", "bulkList"] as const),
  ...(["taskHealth", "workflowHealth", "queueHealth", "redrivePreview"] as const),
] satisfies readonly OperationName[];

/** Appended to the arguments of a call to say that a standby may answer it. The pipeline removes it before the handler runs. */
export const FOR_DISPLAY = Symbol("for display");

const displayed = new WeakMap<Operations, Operations>();

/** The same operations, for a route that decides nothing by their answers. */
export function forDisplay(operations: Operations): Operations {
  const known = displayed.get(operations);
  if (known !== undefined) return known;
  const own = { ...operations };
  for (const name of DISPLAYED) {
    Reflect.set(own, name, (...given: unknown[]): unknown => {
      const answer: unknown = Reflect.apply(operations[name], operations, [...given, FOR_DISPLAY]);
      return answer;
    });
  }
  displayed.set(operations, own).set(own, own);
  return own;
}

type Reading = Scope & Partial<Pick<EngineDependencies, "reads" | "replica">>;

/** The context for the handler of such a call. */
export function displayContext(context: Reading): Reading {
  const { reads, replica } = context;
  return reads && replica ? { ...context, reads: replica.forCall(reads) } : context;
}

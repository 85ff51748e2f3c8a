/** Words the errors for the declarations of a worker that were refused. */
import { badDeclaration } from "../../app-events/declarations.ts";
import { subscriptionsOf } from "../../app-events/subscriptions-of.ts";
import { BatonError } from "../../base/errors.ts";
import { WORKFLOW } from "../../workflows/typed-workflow.ts";
import type { DeclarationRefusal } from "../../gen/baton/v1/worker.ts";
import type { WorkerSettings } from "../options.ts";

/** The error names the place of the declaration in the code, where that is known. */
export function errorOf(
  { tasks, workflows }: WorkerSettings,
  { kind, name, index, code, message, field }: DeclarationRefusal,
): Error {
  if (kind === "subscription") {
    const own = subscriptionsOf(tasks.values(), workflows)[index ?? 0];
    return own && index !== undefined && code === "invalid_argument"
      ? badDeclaration(own.subject, "on", `on "${own.spec.event}": ${message}`)
      : new BatonError(code, `cannot subscribe ${own?.subject ?? name}: ${message}`);
  }
  const workflow = kind === "workflow" ? workflows.find((one) => one.name === name) : undefined;
  const declared = workflow?.[WORKFLOW].declared;
  const option = (["cancelOn", "signalOn"] as const).find((one) => field?.startsWith(`${one}[`));
  if (declared && option) return badDeclaration(declared.subject, option, message);
  const details = code === "invalid_workflow" ? { problems: [{ field, message }] } : {};
  return new BatonError(code, `the server has refused the ${kind} "${name}": ${message}`, details);
}

export function isTransient(error: Error): boolean {
  return (
    error instanceof BatonError &&
    ["unavailable", "connection_failed", "deadline_exceeded"].includes(error.code)
  );
}

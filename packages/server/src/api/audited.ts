/** Records calls in the audit log: those that change something, and those that were refused. */
import { cutText } from "../domain/cut-text.ts";
import type { Scope } from "../domain/scope.ts";
import { AppError } from "../errors.ts";
import { aroundEach } from "./around-each.ts";
import type { AuditLog } from "./audit-log.ts";
import { memberOf } from "./rest/json-body.ts";
import type { Operations } from "./operations.ts";

const OBJECT_CHARACTERS_MAX = 200;
/** Tasks or workflows of a bulk that are named. */
const NAMES_SHOWN = 5;
/** Operations on all jobs of a filter. */
const FILTERED: ReadonlySet<string> = new Set([
  "cancelMany",
  "redriveMany",
  "bulkCancel",
  "bulkRedrive",
]);

/** @param isChange whether an operation is recorded also when it succeeds */
export function audited(
  operations: Operations,
  { namespace, caller }: Pick<Scope, "namespace" | "caller">,
  audit: AuditLog,
  isChange: (operation: string) => boolean,
): Operations {
  return aroundEach(operations, (call, given, operation) => {
    const isRecorded = isChange(operation);
    const add = (result: string): void =>
      audit.add(caller, { namespace, operation, object: objectOf(operation, given), result });
    const addFailure = (error: unknown): void => {
      const code = error instanceof AppError ? error.code : "internal";
      if (isRecorded || code === "permission_denied") add(code);
    };
    if (isRecorded) audit.requireRoom();
    try {
      const answer = call(given);
      if (answer instanceof Promise) {
        answer.then(() => isRecorded && add("ok"), addFailure);
      } else if (isRecorded) {
        add("ok");
      }
      return answer;
    } catch (error) {
      addFailure(error);
      throw error;
    }
  });
}

/**
 * The name or id of what a call is about. Only what is known to be one is taken from a call: whatever else is in it, such as
 * an input or a secret, stays out.
 */
function objectOf(operation: string, [first]: readonly unknown[]): string | undefined {
  // Their first argument is the token of an approval link: a credential.
  if (operation === "approvalGet" || operation === "approvalDecide") return undefined;
  if (typeof first === "string") return cutText(first, OBJECT_CHARACTERS_MAX);
  if (operation === "submit" && Array.isArray(first)) {
    return namesText(
      first.map((spec) => memberOf(spec, "task")),
      "jobs",
    );
  }
  if (operation === "runStart" || operation === "runStartMany") {
    return namesText([first].flat().map(workflowOf), "runs");
  }
  if (FILTERED.has(operation)) {
    return cutText(JSON.stringify(first), OBJECT_CHARACTERS_MAX);
  }
  const name = memberOf(first, "name") ?? memberOf(first, "source");
  return typeof name === "string" ? cutText(name, OBJECT_CHARACTERS_MAX) : undefined;
}

function workflowOf(request: unknown): unknown {
  return memberOf(request, "workflow") ?? memberOf(memberOf(request, "definition"), "name");
}

/** `mail`, or `mail, resize (1000 jobs)`. */
function namesText(all: readonly unknown[], items: "jobs" | "runs"): string {
  const names = [...new Set(all)].filter((name) => typeof name === "string");
  const more = names.length > NAMES_SHOWN ? ", …" : "";
  const count = all.length === 1 ? "" : ` (${all.length} ${items})`;
  return cutText(names.slice(0, NAMES_SHOWN).join(", ") + more, OBJECT_CHARACTERS_MAX) + count;
}

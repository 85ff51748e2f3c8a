import { hasOpaque } from "@baton/sdk/internal";

import { AppError } from "../../../base/errors.ts";
import { containsOpaque, OPAQUE_WORDS } from "../../../base/json/opaque-json.ts";
import { OPAQUE_KEY } from "../../../engine/limits/domain/job-limit.ts";
import type { RunEvent } from "./decision.ts";
import type { Program } from "../../definitions/domain/program.ts";
import { limitOfRun } from "../../definitions/domain/run-limit.ts";

/** Why a run cannot start with the opaque values of this input. A function's worker checks its schema itself. */
export function opaqueRefusal(
  program: Program | undefined,
  workflow: string,
  input: string,
): AppError | undefined {
  if (program === undefined || !hasOpaque(input)) return undefined;
  const reader = [
    program.dialect !== undefined && "Conductor's interpreter",
    program.inputSchema !== undefined && program.isFunction !== true && "the inputSchema",
    limitOfRun(program, "", input)?.limit.key.endsWith(OPAQUE_KEY) === true &&
      `the limit key ${program.limit?.key}`,
  ].find((one) => one !== false);
  if (reader === undefined) return undefined;
  const message = `input of ${workflow} has a value that is ${OPAQUE_WORDS}, which ${reader} cannot read`;
  return new AppError("opaque_value", message, { field: "input" });
}

/**
 * Prepares a run event for an interpreter, whose paths would silently find nothing in an opaque value. A result with such a value becomes
 * a failure, and a signal with one is refused.
 */
export function withoutOpaque(event: RunEvent): RunEvent {
  const error = {
    code: "opaque_value",
    message: `Conductor's interpreter cannot read a value that is ${OPAQUE_WORDS}.`,
  };
  if (event.kind === "ended" && hasOpaque(event.result))
    return { ...event, state: "dead", result: undefined, error };
  if (event.kind === "signalled" && containsOpaque(event.payload))
    throw new AppError("opaque_value", error.message);
  return event;
}

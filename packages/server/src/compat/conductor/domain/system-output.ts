/** What tasks that Conductor runs itself give, made of what Baton's own tasks gave in their place. */
import { isJsonObject, readJson } from "../../../base/json/exact-json.ts";
import type { SystemType } from "../../../workflows/definitions/domain/program.ts";
import type { ConductorTask } from "./definition.ts";
import { memberOf } from "./references.ts";

/** @param result undefined: there is none @param reason why there is none */
export function systemOutput(type: SystemType, result: unknown, reason?: string): object {
  if (result === undefined) {
    if (reason === undefined) return {};
    return type === "HTTP" ? { response: reason } : { error: reason };
  }
  switch (type) {
    case "HTTP":
      return {
        response: {
          statusCode: memberOf(result, ["status"]),
          reasonPhrase: memberOf(result, ["statusText"]),
          headers: memberOf(result, ["headers"]),
          body: memberOf(result, ["body"]),
        },
      };
    case "INLINE":
    case "LAMBDA":
      return { result };
    case "JSON_JQ_TRANSFORM":
      return { result: memberOf(result, [0]), resultList: result };
    case "EXCLUSIVE_JOIN":
    case "EVENT":
      return asObject(result);
  }
}

/** Of a SWITCH or a DECISION. @param selectedCase also as a template */
export function caseOutput({ type }: ConductorTask, selectedCase: unknown): object {
  if (type === "DECISION") return { caseOutput: [selectedCase] };
  return { evaluationResult: [selectedCase], selectedCase };
}

/** Inputs and outputs are objects in Conductor. */
export function asObject(value: unknown): object {
  if (isJsonObject(value)) return value;
  return value === null || value === undefined ? {} : { result: value };
}

/** Undefined for text that is no JSON. An error's `stack` has the output of a Conductor worker, but a real stack trace from any other. */
export function parseJson(text: string | undefined): unknown {
  if (text === undefined) return undefined;
  try {
    return readJson(text);
  } catch {
    return undefined;
  }
}

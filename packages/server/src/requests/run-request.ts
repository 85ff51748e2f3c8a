/** Reads the requests that start and signal runs. */
import type { SignalRunRequest, StartRunRequest } from "@baton/sdk/contract";
import { RUN_OPTIONS } from "@baton/sdk/internal";
import { readJson } from "../base/json/exact-json.ts";
import { checkJsonText } from "../base/json/json-text.ts";
import { asData } from "../base/json/opaque-json.ts";
import { MESSAGE_BYTES_MAX } from "../base/limits.ts";
import type { RunRequest } from "../workflows/runs/domain/run-request.ts";
import { presentText, requireJson } from "./present.ts";
import { readOptions } from "./read-options.ts";
import { runTargetOf } from "./run-target.ts";

export function runRequest(request: StartRunRequest, payloadBytesMax: number): RunRequest {
  const { workflow, version, definition, input, traceParent, waitedMs, eventsAfterMs } = request;
  return {
    ...runTargetOf({
      workflow: presentText(workflow),
      version,
      definition: definition === "" ? undefined : definitionOf(definition),
    }),
    input: checkedJson("input", input || "null", payloadBytesMax).text,
    ...readOptions(RUN_OPTIONS, request, "message"),
    traceParent: presentText(traceParent),
    startedBy: request.startedBy,
    isValidated: request.isValidated,
    waitedMs,
    eventsAfterMs,
  };
}

export function signalOf(
  { name, payload, signalId, execution, startedBy }: SignalRunRequest,
  payloadBytesMax: number,
) {
  const { text } = checkedJson("payload", payload || "null", payloadBytesMax);
  return { name, payload: text, id: presentText(signalId), execution, startedBy };
}

/** @throws AppError malformed_json, payload_too_large */
export function definitionOf(given: string): unknown {
  // The constants of a definition end up in payloads, so they are escaped like other data of users.
  return readJson(asData(checkedJson("definition", given, MESSAGE_BYTES_MAX).text));
}

/** @throws AppError malformed_json, payload_too_large */
export function checkedJson(
  field: string,
  text: string,
  bytesMax: number,
): { readonly text: string; readonly value: unknown } {
  return requireJson(checkJsonText(text, { bytesMax }), field, `${field} must be JSON`);
}

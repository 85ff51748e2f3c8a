/** The checkpoints and histories of durable functions as messages. */
import * as wire from "@baton/sdk/contract";
import { isShortKey } from "@baton/sdk/internal";

import { AppError } from "../../../base/errors.ts";
import { exactJson } from "../../../base/json/exact-json.ts";
import { parseJsonText } from "../../../base/json/json-text.ts";
import { DELAY_MS_MAX } from "../../../base/limits.ts";
import { checkText } from "../../../base/names.ts";
import { memberOf, refuse } from "../../../base/pages.ts";
import type { PermitRelease } from "../../../workflows/functions/domain/checked-record.ts";
import type { SentRecord } from "../../../workflows/functions/domain/checkpoint.ts";
import {
  RULES,
  WORKER_KINDS,
  WORKER_STATES,
  type NewRecord,
  type StepRecord,
} from "../../../workflows/functions/domain/history.ts";
import { toMessage } from "../serve.ts";
import { errorOf, reportFromMessage } from "./worker-message.ts";

const NAME_CHARACTERS_MAX = 200;
const KEY_CHARACTERS_MAX = 300;
/** The end of the year 9999. */
const DUE_MS_MAX = 253_402_300_799_999;
/** The room for the options of a call, which its request has in addition to the input. */
const REQUEST_BYTES_MAX = 64 * 1024;

/** A payload that cannot be stored fails its step. @throws AppError invalid_argument */
export function recordFromMessage(
  message: wire.NewStepRecord,
  payloadBytesMax: number,
): SentRecord {
  const header = headerOf(message.record);
  if (message.release !== undefined) return { record: header, release: releaseOf(message.release) };
  const isRequest = header.state === "waiting";
  const bytes = isRequest ? message.request : message.record?.output;
  const limits = isRequest
    ? { bytesMax: payloadBytesMax + REQUEST_BYTES_MAX, depthAround: 1 }
    : { bytesMax: payloadBytesMax };
  const json = bytes === undefined || bytes.length === 0 ? undefined : parseJsonText(bytes, limits);
  if (json?.kind === "invalid") {
    const otherCode = isRequest ? "invalid_input" : "invalid_result";
    const code = json.code === "payload_too_large" ? json.code : otherCode;
    return {
      record: {
        ...header,
        state: "failed",
        isInDoubt: !isRequest || undefined,
        error: { code, message: `${isRequest ? "input" : "result"}: ${json.message}` },
      },
    };
  }
  const returned = message.returned.map(({ name, payload, arrival }) => {
    const read = parseJsonText(payload, { bytesMax: payloadBytesMax });
    if (read.kind === "invalid")
      throw new AppError("invalid_argument", `returned.payload: ${read.message}`);
    return { name, payload: exactJson(read.value, read.text), arrival };
  });
  const { fillsSecrets, idempotencyKey, warning, sparesBegun } = message;
  if (!isRequest)
    return { record: { ...header, output: json?.text }, returned, warning, sparesBegun };
  refuse(checkText("idempotency_key", idempotencyKey ?? "", KEY_CHARACTERS_MAX));
  const request = json && exactJson(json.value, json.text);
  const stepLimits = message.limits === undefined ? undefined : limitsOf(message.limits);
  return {
    record: header,
    limits: stepLimits,
    request,
    fillsSecrets,
    idempotencyKey,
    returned,
    warning,
  };
}

function releaseOf(release: wire.PermitRelease): PermitRelease {
  const { closesMs, limitReport, hasSucceeded, failure } = release;
  return {
    ...(limitReport && reportFromMessage(limitReport)),
    closesMs: Math.min(closesMs, DELAY_MS_MAX),
    hasSucceeded,
    failure: failure && errorOf(failure),
  };
}

/** @returns null for text that is too large or no JSON, which fails the step */
function limitsOf(text: string): unknown {
  const json = parseJsonText(Buffer.from(text), { bytesMax: REQUEST_BYTES_MAX });
  return json.kind === "invalid" ? null : json.value;
}

function headerOf(record: wire.StepRecord | undefined): NewRecord {
  if (record === undefined || record.name === "")
    throw new AppError("invalid_argument", "record.name is required");
  const { name, target, compensates, error, codeVersion = "" } = record;
  const losers = record.losers.map((loser) => ["losers", loser] as const);
  for (const [field, text] of [
    ...Object.entries({ name, target, compensates, codeVersion }),
    ...losers,
  ]) {
    refuse(checkText(`record.${field}`, text, NAME_CHARACTERS_MAX));
  }
  return {
    name,
    kind: memberOf(WORKER_KINDS, record.kind, "record.kind"),
    state: memberOf(WORKER_STATES, record.state, "record.state"),
    after: record.after || undefined,
    target: target || undefined,
    attempts: record.attempts || undefined,
    durationMs: Math.min(Math.max(0, record.durationMs), 2 ** 31) || undefined,
    error: error && errorOf(error),
    isUndoable: record.isUndoable || undefined,
    compensates: compensates || undefined,
    codeVersion: codeVersion || undefined,
    rules: record.rules === undefined ? undefined : memberOf(RULES, record.rules, "record.rules"),
    failsUnhandled: record.failsUnhandled || undefined,
    isInDoubt: record.isInDoubt,
    isIdempotent: record.isIdempotent,
    isUndoneByKey: record.isUndoneByKey || undefined,
    losers: losers.length === 0 ? undefined : record.losers,
    isAdded: record.isAdded || undefined,
    isCleanUp: record.isCleanUp || undefined,
    arrival: record.kind === "reply" || record.kind === "race" ? record.arrival : undefined,
    dueMs: record.dueMs && Math.min(Math.max(0, record.dueMs), DUE_MS_MAX),
  };
}

export function recordMessage(record: StepRecord): wire.StepRecord {
  const output = record.output === undefined ? undefined : Buffer.from(record.output);
  const { kind, state, key } = record;
  const isKeyless = (kind === "task" && state === "waiting" && key === undefined) || undefined;
  return toMessage(wire.StepRecord, {
    ...record,
    output,
    isKeyless,
    hasShortKey: isShortKey(key) || undefined,
    isCleanUp: undefined,
    losers: undefined,
  });
}

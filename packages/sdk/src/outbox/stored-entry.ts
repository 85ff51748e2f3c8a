/** From outbox entries to requests. */
import { eventTags, type EmitOptions } from "../app-events/emit.ts";
import { BatonError } from "../base/errors.ts";
import { checkOptionNames } from "../base/option-names.ts";
import { parsedBytesOf } from "../base/memory/parsed-bytes.ts";
import type { EmitRequest } from "../gen/baton/v1/app_event.ts";
import type { JobSpec } from "../gen/baton/v1/job.ts";
import type {
  StartRunRequest,
  SendMessageRequest,
  SignalRunRequest,
} from "../gen/baton/v1/workflow.ts";
import { readEnqueueOptions, type EnqueueOptions } from "../jobs/enqueue-options.ts";
import { isJson } from "../jobs/from-wire.ts";
import { toJobSpec } from "../jobs/job-spec.ts";
import { checkInt32, checkMessage, checkText } from "../transport/check-message.ts";
import type { StartRunOptions } from "../workflows/runs.ts";
import { startRequest } from "../workflows/workflows.ts";
import type { RunAddress } from "../workflows/run-address.ts";
import { addressOf } from "../workflows/run-messages.ts";
import { ENTRY_BYTES_MAX, type StoredEntry } from "./store.ts";

/** @throws BatonError invalid_argument or whatever a value of the wrong type causes */
export async function jobOfEntry(entry: StoredEntry): Promise<JobSpec> {
  const { traceParent = "", startedBy, ...options }: EnqueueOptions & Traced = optionsOf(entry);
  const isText = isJson(options.inputContentType);
  const input = isText ? null : bytesOf(entry.input);
  const spec = await toJobSpec({ task: entry.name, input, options });
  // Not parsed, so that numbers keep all digits.
  if (isText) spec.input = Buffer.from(entry.input);
  return {
    ...spec,
    // An entry has its input in the stored form, whoever has written it.
    fillSecrets: true,
    // Reads entries that were written up to release 0.5, in which a unique key without a scope is shared by all tasks.
    uniqueScope: spec.uniqueKey ? (options.uniqueScope ?? "namespace") : spec.uniqueScope,
    traceParent: traceOf(traceParent),
    startedBy: traceOf(startedBy) || undefined,
    waitedMs: entry.waitedMs,
    isInOrder: entry.isOrdered || undefined,
    followsAllJobs: entry.isReordered || undefined,
  };
}

/** @throws as {@link jobOfEntry} */
export async function runOfEntry(entry: StoredEntry): Promise<StartRunRequest> {
  const given: StartRunOptions & Traced & { readonly isValidated?: unknown } = optionsOf(entry);
  const { traceParent = "", startedBy, isValidated, ...options } = given;
  readEnqueueOptions({ tags: options.tags });
  checkText("correlationId", options.correlationId ?? "");
  checkText("whenFull", options.whenFull ?? "");
  checkInt32("version", options.version ?? 1);
  if (options.limit !== undefined) {
    checkText("limit.key", options.limit.key);
    checkInt32("limit.count", options.limit.count);
  }
  const request = await startRequest(entry.name, null, options);
  checkMessage(request);
  return {
    ...request,
    input: entry.input,
    isValidated: isValidated === true || undefined,
    eventsAfterMs: entry.isOvertaken ? entry.writtenAtMs : undefined,
    traceParent: traceOf(traceParent),
    startedBy: traceOf(startedBy) || undefined,
    waitedMs: entry.waitedMs,
  };
}

/** A signal without its own id gets the entry's id. @throws as {@link jobOfEntry} */
export async function signalOfEntry(
  entry: StoredEntry,
): Promise<SignalRunRequest | SendMessageRequest> {
  const options: {
    readonly name?: unknown;
    readonly id?: unknown;
    readonly to?: RunAddress;
    readonly startInput?: string;
    readonly startedBy?: unknown;
  } = optionsOf(entry);
  checkOptionNames(options, ["name", "id", "to", "startInput", "startedBy"], ["debounce"]);
  const { name, id: signalId = entry.id, to, startInput = "null" } = options;
  if (typeof name !== "string" || typeof signalId !== "string")
    throw new BatonError("invalid_argument", "options name and id of a signal must be strings");
  const startedBy = traceOf(options.startedBy) || undefined;
  if (to === undefined)
    return { runId: entry.name, name, payload: entry.input, signalId, startedBy };
  const address = addressOf(to);
  checkText("startInput", startInput);
  if (typeof to !== "string" && to.start !== undefined)
    address.start = await runOfEntry({
      ...entry,
      name: address.workflow,
      input: startInput,
      options: JSON.stringify(to.start),
    });
  return { to: address, name, payload: Buffer.from(entry.input), id: signalId, startedBy };
}

/** @throws as {@link jobOfEntry} */
export async function eventOfEntry(entry: StoredEntry): Promise<EmitRequest> {
  const options: StartRunOptions & Traced & EmitOptions = optionsOf(entry);
  checkOptionNames(options, [
    "correlationId",
    "idempotencyKey",
    "debounce",
    "traceParent",
    "tags",
    "startedBy",
    "retentionMs",
  ]);
  const { correlationId: event = "", idempotencyKey: id = entry.id, traceParent = "" } = options;
  for (const [name, text] of Object.entries({ event, id, traceParent })) checkText(name, text);
  const { writtenAtMs, isOvertaken } = entry;
  const tags = eventTags(options);
  return {
    event,
    id,
    traceParent,
    tagList: tags && { tags },
    startedBy: traceOf(options.startedBy) || undefined,
    retentionMs: readEnqueueOptions({ retentionMs: options.retentionMs }).retentionMs,
    writtenAtMs,
    isOvertaken,
    payload: Buffer.from(entry.input),
  };
}

/** The table guarantees an object. The callers check its members, as those of a call from plain JavaScript. */
function optionsOf(entry: StoredEntry): object {
  if (entry.options === "" || parsedBytesOf(entry.options) > ENTRY_BYTES_MAX) {
    const message = `the entry would take more than ${ENTRY_BYTES_MAX} bytes; raise --max-old-space-size of the relay or server, and retry it`;
    throw new BatonError("payload_too_large", message, { bytesMax: ENTRY_BYTES_MAX });
  }
  const options: unknown = JSON.parse(entry.options);
  return typeof options === "object" && options !== null ? options : {};
}

interface Traced {
  readonly traceParent?: string;
  readonly startedBy?: string;
}

/** Checks only the type, because the server ignores a malformed `traceParent` or `startedBy`. */
function traceOf(traceParent: unknown): string {
  return typeof traceParent === "string" ? traceParent : "";
}

function bytesOf(json: string): Buffer {
  // Anything but a string could fill the heap when parsed.
  const text: unknown = json.trimStart().startsWith('"') ? JSON.parse(json) : null;
  const bytes = Buffer.from(String(text), "base64");
  // PostgreSQL's `encode` breaks lines.
  if (typeof text === "string" && bytes.toString("base64") === text.replaceAll("\n", ""))
    return bytes;
  const message = "input must be a JSON string in base64 when inputContentType is set";
  throw new BatonError("invalid_argument", message, { field: "input" });
}

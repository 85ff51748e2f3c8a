/** From requests to outbox entries. An entry's options are those of the SDK, and `traceParent` and `startedBy`. */
import { BatonError } from "../base/errors.ts";
import type { EmitRequest } from "../gen/baton/v1/app_event.ts";
import type { JobSpec } from "../gen/baton/v1/job.ts";
import type {
  SendMessageRequest,
  SignalRunRequest,
  StartRunRequest,
} from "../gen/baton/v1/workflow.ts";
import { isJson } from "../jobs/from-wire.ts";
import { optionsOfSpec } from "../middleware/client-middleware.ts";
import { EVENT_ENTRY, type NewEntry } from "./transaction.ts";
import { respellNames } from "../values/type-notes.ts";

export function entryOfJob(spec: JobSpec, namespace: string): NewEntry {
  const input = isJson(spec.inputContentType || undefined)
    ? respellNames(spec.input.toString())
    : `"${spec.input.toString("base64")}"`;
  const options = {
    ...optionsOfSpec(spec),
    traceParent: spec.traceParent || undefined,
    startedBy: spec.startedBy,
  };
  return { namespace, kind: "job", name: spec.task, input, options };
}

/** @throws BatonError invalid_argument: a run of a definition, or with the name of events */
export function entryOfRun(request: StartRunRequest, namespace: string): NewEntry {
  const { workflow: name, definition, input, ...given } = request;
  if (definition !== "") {
    const message =
      "option tx needs a workflow or its name, got a definition; put the workflow first";
    throw new BatonError("invalid_argument", message, { option: "tx" });
  }
  // Events are stored as runs of this name. A workflow name from untrusted input could otherwise emit any event.
  if (name === EVENT_ENTRY)
    throw new BatonError("invalid_argument", `"${name}" is not the name of a workflow; use emit`, {
      field: "workflow",
    });
  const options = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== ""));
  return { namespace, kind: "run", name, input: respellNames(input), options };
}

export function entryOfSignal(
  { runId, name, payload, signalId, startedBy }: SignalRunRequest,
  namespace: string,
): NewEntry {
  const options = { name, id: signalId || undefined, startedBy };
  return { namespace, kind: "signal", name: runId, input: respellNames(payload), options };
}

/** A signal with the option `to`, so that the table needs no change. Entries with one name are relayed in order. */
export function entryOfMessage(
  { to, name, payload, id, startedBy }: SendMessageRequest,
  namespace: string,
): NewEntry {
  const { runId, workflow, key, start } = to ?? {};
  const run = start && entryOfRun(start, namespace);
  // `startInput` is JSON text, because the SQL function strips nulls from the options.
  const options = {
    name,
    id,
    to: runId || { workflow, key, start: run?.options },
    startInput: run?.input,
    startedBy,
  };
  return {
    namespace,
    kind: "signal",
    name: runId || `${workflow} ${key}`,
    input: respellNames(payload.toString()),
    options,
  };
}

/** The row that `baton_outbox.emit` writes. */
export function entryOfEvent(
  { event, id, payload, traceParent, tagList, startedBy, retentionMs }: EmitRequest,
  namespace: string,
): NewEntry {
  const options = {
    correlationId: event,
    idempotencyKey: id,
    tags: tagList?.tags,
    traceParent: traceParent || undefined,
    startedBy,
    retentionMs,
  };
  return {
    namespace,
    kind: "run",
    name: EVENT_ENTRY,
    input: respellNames(payload.toString()),
    options,
  };
}

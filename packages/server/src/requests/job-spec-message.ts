/** From JobSpec messages to the domain's job specs. */
import type { JobSpec as JobSpecMessage, Wants as WantsMessage } from "@baton/sdk/contract";
import { JOB_OPTIONS } from "@baton/sdk/internal";
import { AppError } from "../base/errors.ts";
import { parseJsonText } from "../base/json/json-text.ts";
import { BULK_JOBS_MAX } from "../base/limits.ts";
import { mayNameSecrets } from "../base/secret-text.ts";
import type { JobSpec } from "../engine/jobs/domain/job-spec.ts";
import { readEach, type ReadSpecs } from "./read-each.ts";
import { readOptions } from "./read-options.ts";
import { bytesToInput } from "./input-bytes.ts";
import type { Labels, WorkerSelector } from "../engine/jobs/domain/worker-selector.ts";

const JSON_TYPE = /^application\/json\s*(;|$)/i;

/**
 * Translates one job. Ranges are checked by the operation, the input here.
 *
 * @param payloadBytesMax largest input, in bytes
 * @throws AppError invalid_argument, malformed_json, payload_too_large
 */
export function jobSpecFromMessage(message: JobSpecMessage, payloadBytesMax: number): JobSpec {
  const { input, inputContentType, waitedMs, traceParent, wants } = message;
  const isJson = inputContentType === "" || JSON_TYPE.test(inputContentType);
  const spec: { -readonly [Name in keyof JobSpec]: JobSpec[Name] } = {
    task: message.task,
    input: inputFromBytes(input, isJson, payloadBytesMax),
    ...readOptions(JOB_OPTIONS, message, "message"),
  };
  // Absent options are not added as undefined, because later checks visit every field of every job.
  if (isJson && inputContentType !== "") spec.inputContentType = undefined;
  if (waitedMs !== undefined) spec.waitedMs = waitedMs;
  if (message.isInOrder === true) spec.isInOrder = true;
  if (message.followsAllJobs === true) spec.followsAllJobs = true;
  if (traceParent !== "") spec.traceParent = traceParent;
  if (message.startedBy !== undefined) spec.startedBy = message.startedBy;
  return wants === undefined ? spec : { ...spec, ...wantsFromMessage(wants) };
}

/**
 * Translates a bulk call.
 *
 * @throws AppError invalid_argument when there are none or too many
 */
export function jobSpecsFromMessages(
  messages: readonly JobSpecMessage[],
  payloadBytesMax: number,
): ReadSpecs<JobSpec> {
  if (messages.length === 0 || messages.length > BULK_JOBS_MAX) {
    throw new AppError(
      "invalid_argument",
      `One call takes 1 to ${BULK_JOBS_MAX} jobs, got ${messages.length}. Send several calls, or a stream.`,
      { field: "jobs", received: messages.length },
    );
  }
  return readEach(messages, (message) => jobSpecFromMessage(message, payloadBytesMax));
}

/** An SDK has escaped the text in its input that looks like `${secret.…}`. `fillSecrets` keeps the server from escaping it again. */
export function inStoredForm(spec: JobSpec): JobSpec {
  return mayNameSecrets(spec.input) ? { ...spec, fillSecrets: spec.fillSecrets ?? true } : spec;
}

/** Text as in {@link JobSpec}. */
function inputFromBytes(input: Buffer, isJson: boolean, payloadBytesMax: number): string {
  if (input.length > payloadBytesMax) {
    throw new AppError(
      "payload_too_large",
      `input must be at most ${payloadBytesMax} bytes, got ${input.length}. ` +
        "The setting is BATON_PAYLOAD_BYTES_MAX. Current clients store larger inputs by reference.",
      { field: "input", bytes: input.length, bytesMax: payloadBytesMax },
    );
  }
  if (!isJson) return bytesToInput(input);
  if (input.length === 0) return "null";
  const parsed = parseJsonText(input, { bytesMax: payloadBytesMax });
  if (parsed.kind === "ok") return parsed.text;
  throw new AppError(parsed.code, `input must be JSON: ${parsed.message}`, { field: "input" });
}

/** Empty lists of labels and 0 slots become absent. */
export function wantsFromMessage(message: WantsMessage | undefined): WorkerSelector | undefined {
  if (message === undefined) return undefined;
  const present = (labels: Labels): Labels | undefined =>
    Object.keys(labels).length === 0 ? undefined : labels;
  return {
    requires: present(message.requires),
    prefers: present(message.prefers),
    slots: message.slots === 0 ? undefined : message.slots,
  };
}

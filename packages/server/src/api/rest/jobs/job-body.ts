/** A job as REST callers describe it, and its translation into a {@link JobSpec}. */
import { type Static, Type } from "@fastify/type-provider-typebox";
import { AppError } from "../../../base/errors.ts";
import {
  DELAY_MS_MAX,
  JSON_DEPTH_MAX,
  KEY_CHARACTERS_MAX,
  PRIORITY_MAX,
  PRIORITY_MIN,
  TAG_CHARACTERS_MAX,
  TAGS_MAX,
} from "../../../base/limits.ts";
import { optional } from "../../../base/schema.ts";
import { ON_CONFLICT } from "../../../engine/domain/check-spec.ts";
import {
  milliseconds,
  type RetryBody,
  sharedOptions,
  wantsOptions,
} from "../../../engine/domain/job-options.ts";
import type { JobSpec } from "../../../engine/domain/job-spec.ts";
import type { RetryPolicy } from "../../../engine/domain/retry.ts";
import { parseOptionalInstant } from "../instant.ts";
import { withJsonMembers } from "./job-json.ts";

export const JobBody = Type.Object(
  {
    task: Type.String({
      description: "Name of a registered task.",
    }),
    input: Type.Optional(
      Type.Unknown({
        description: `Any JSON, nested at most ${JSON_DEPTH_MAX} deep. Absent: null. With inputContentType: base64.`,
      }),
    ),
    inputContentType: optional(
      Type.String({ description: "Type of the bytes in input. Absent: application/json." }),
    ),
    queue: optional(Type.String({ description: "Default: default." })),
    priority: optional(
      Type.Integer({
        description: `${PRIORITY_MIN} to ${PRIORITY_MAX}, higher first. Default: 0.`,
      }),
    ),
    delayMs: optional(
      milliseconds(
        `From acceptance to the earliest start, 0 to ${DELAY_MS_MAX}. Not together with runAt.`,
      ),
    ),
    runAt: optional(
      Type.String({
        format: "date-time",
        description: "Earliest start: RFC 3339 with an offset.",
        examples: ["2026-11-22T14:00:00Z"],
      }),
    ),
    ...sharedOptions,
    ...wantsOptions,
    tags: optional(
      Type.Array(Type.String(), {
        description: `At most ${TAGS_MAX}, each 1 to ${TAG_CHARACTERS_MAX} characters.`,
      }),
    ),
    idempotencyKey: optional(
      Type.String({
        description:
          `1 to ${KEY_CHARACTERS_MAX} characters. The same key with the same job returns the first ` +
          "one; with another job it is refused as idempotency_conflict. Kept for 24 hours by default.",
      }),
    ),
    uniqueKey: optional(
      Type.String({
        description: `1 to ${KEY_CHARACTERS_MAX} characters. At most one unfinished job holds it.`,
      }),
    ),
    onConflict: optional(
      Type.Enum(ON_CONFLICT, {
        type: "string",
        description: "When another unfinished job holds uniqueKey. Default: return_existing.",
      }),
    ),
    debounce: optional(
      Type.Object(
        {
          key: Type.String({
            description: `1 to ${KEY_CHARACTERS_MAX} characters. Each task and workflow has its own keys.`,
          }),
          delayMs: milliseconds(`From the last call to the start, 1 to ${DELAY_MS_MAX}.`),
          maxDelayMs: optional(
            milliseconds("Longest time from the first call to the start. Default: no limit."),
          ),
        },
        {
          additionalProperties: false,
          description:
            "Replaces the input and options of the job or run that still waits with this key, and postpones it. " +
            "Not together with delayMs, runAt or uniqueKey.",
        },
      ),
    ),
  },
  { $id: "JobBody", additionalProperties: false, description: "A job submission." },
);
export type JobBody = Static<typeof JobBody>;

/**
 * Translates a body into a spec.
 *
 * @param exactInput the body's input as `exactJson` has it
 * @throws AppError invalid_argument: runAt is not an instant, input is not base64
 */
export function jobSpecOf(body: JobBody, exactInput: unknown): JobSpec {
  return {
    task: body.task,
    ...inputOf(body, exactInput),
    queue: body.queue ?? undefined,
    priority: body.priority ?? undefined,
    delayMs: body.delayMs ?? undefined,
    runAt: parseOptionalInstant("runAt", body.runAt),
    ...sharedOptionsOf(body),
    requires: body.requires ?? undefined,
    prefers: body.prefers ?? undefined,
    slots: body.slots ?? undefined,
    tags: body.tags ?? undefined,
    idempotencyKey: body.idempotencyKey ?? undefined,
    uniqueKey: body.uniqueKey ?? undefined,
    onConflict: body.onConflict ?? undefined,
    debounce: debounceOf(body),
  };
}

export function debounceOf({ debounce }: Pick<JobBody, "debounce">): JobSpec["debounce"] {
  return debounce ? { ...debounce, maxDelayMs: debounce.maxDelayMs ?? undefined } : undefined;
}

/** The body that submits a job once more. A job with a unique key is refused while another one holds it. */
export function jobBodyText({ input, ...spec }: JobSpec): string {
  const isJson = spec.inputContentType === undefined;
  const onConflict = spec.uniqueKey === undefined ? undefined : "reject";
  const { traceParent: _trace, ...fields } = spec;
  return withJsonMembers(
    { ...fields, onConflict },
    { input: isJson ? input : JSON.stringify(input) },
  );
}

type SharedOptions = Pick<JobBody, keyof typeof sharedOptions>;

/** The options that a job and a task's definition share, null made absent. */
function sharedOptionsOf(body: SharedOptions): {
  [Name in Exclude<keyof SharedOptions, "retry">]: number | undefined;
} & { retry: RetryPolicy | undefined } {
  return {
    maxAttempts: body.maxAttempts ?? undefined,
    retry: retryOf(body.retry),
    attemptTimeoutMs: body.attemptTimeoutMs ?? undefined,
    queueTimeoutMs: body.queueTimeoutMs ?? undefined,
    deadlineMs: body.deadlineMs ?? undefined,
    heartbeatTimeoutMs: body.heartbeatTimeoutMs ?? undefined,
    cancelGraceMs: body.cancelGraceMs ?? undefined,
  };
}

function retryOf(retry: Static<typeof RetryBody> | null | undefined): RetryPolicy | undefined {
  if (retry === undefined || retry === null) return undefined;
  return {
    strategy: retry.strategy ?? undefined,
    baseMs: retry.baseMs ?? undefined,
    maxMs: retry.maxMs ?? undefined,
    jitter: retry.jitter ?? undefined,
  };
}

const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;

function inputOf(body: JobBody, exactInput: unknown): Pick<JobSpec, "input" | "inputContentType"> {
  const contentType = body.inputContentType ?? undefined;
  if (contentType === undefined || contentType.toLowerCase() === "application/json") {
    return { input: JSON.stringify(exactInput ?? null) };
  }
  if (typeof body.input !== "string" || !isBase64(body.input)) {
    throw new AppError(
      "invalid_argument",
      `input must be base64 text, because inputContentType is ${JSON.stringify(contentType)}`,
      { field: "input" },
    );
  }
  return { input: body.input, inputContentType: contentType };
}

function isBase64(text: string): boolean {
  return text.length % 4 === 0 && BASE64.test(text);
}

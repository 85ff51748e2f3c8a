/** A job as REST callers describe it, and its translation into a {@link JobSpec}. */
import { hasOpaqueForm, JOB_OPTIONS } from "@baton/sdk/internal";
import { type Static, Type } from "@fastify/type-provider-typebox";
import { AppError } from "../../../base/errors.ts";
import { isOpaque } from "../../../base/json/opaque-json.ts";
import { JSON_DEPTH_MAX } from "../../../base/limits.ts";
import { mayNameSecrets } from "../../../base/secret-text.ts";
import { optionSchemas } from "../../../engine/jobs/domain/option-schemas.ts";
import type { JobSpec } from "../../../engine/jobs/domain/job-spec.ts";
import { readOptions } from "../../../requests/read-options.ts";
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
    ...optionSchemas(JOB_OPTIONS),
  },
  { $id: "JobBody", additionalProperties: false, description: "A job submission." },
);
export type JobBody = Static<typeof JobBody>;

/**
 * Translates a body into a spec.
 *
 * @param input the JSON text of the body's input
 * @throws AppError invalid_argument: runAt is not an instant, input is not base64
 */
export function jobSpecOf(body: JobBody, input: string = "null"): JobSpec {
  return {
    task: body.task,
    ...readOptions(JOB_OPTIONS, body, "body"),
    ...inputOf(body, input),
  };
}

/** The body that submits a job once more. A job with a unique key is refused while another one holds it. */
export function jobBodyText({ input, ...spec }: JobSpec): string {
  const isJson = spec.inputContentType === undefined || hasOpaqueForm(input);
  const onConflict = spec.uniqueKey === undefined ? undefined : "reject";
  const { traceParent: _trace, startedBy: _by, ...fields } = spec;
  return withJsonMembers(
    { ...fields, onConflict, fillSecrets: mayNameSecrets(input) || undefined },
    { input: isJson ? input : JSON.stringify(input) },
  );
}

const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;

function inputOf(body: JobBody, input: string): Pick<JobSpec, "input" | "inputContentType"> {
  const contentType = body.inputContentType ?? undefined;
  if (contentType === undefined || contentType.toLowerCase() === "application/json") {
    return { input, inputContentType: undefined };
  }
  const value: unknown = JSON.parse(input);
  if (value instanceof Object && isOpaque(value)) return { input, inputContentType: contentType };
  if (typeof value !== "string" || !isBase64(value)) {
    throw new AppError(
      "invalid_argument",
      `input must be base64 text, because inputContentType is ${JSON.stringify(contentType)}`,
      { field: "input" },
    );
  }
  return { input: value, inputContentType: contentType };
}

function isBase64(text: string): boolean {
  return text.length % 4 === 0 && BASE64.test(text);
}

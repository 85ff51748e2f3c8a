/** JSON of jobs, and of responses that are put together by hand. */
import { hasOpaqueForm } from "@baton/sdk/internal";
import { Type } from "@fastify/type-provider-typebox";
import type { JobView } from "../../../engine/jobs/domain/job-view.ts";

export const Instant = Type.String({ format: "date-time" });

/** A job whose input is JSON text: bytes of another content type become a base64 string. */
export function withJsonInput(job: JobView): JobView {
  if (job.input === undefined || job.inputContentType === undefined || hasOpaqueForm(job.input))
    return job;
  return { ...job, input: JSON.stringify(job.input) };
}

/**
 * An object as JSON text with further members whose values are JSON text. Splicing instead of parsing
 * and writing again keeps large numbers exact and large payloads cheap.
 */
export function withJsonMembers(
  fields: object,
  members: Readonly<Record<string, string | undefined>>,
): string {
  let text = JSON.stringify(fields).slice(0, -1);
  for (const [name, value] of Object.entries(members)) {
    if (value === undefined) continue;
    text += `${text === "{" ? "" : ","}${JSON.stringify(name)}:${value}`;
  }
  return `${text}}`;
}

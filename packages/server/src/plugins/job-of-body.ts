/** Jobs from plugins are checked like those of `POST /api/v1/jobs`. */
import { memberOf } from "../api/http/json-body.ts";
import { compileShape, requireShape } from "../api/http/shape.ts";
import { type JobBody as Body, JobBody, jobSpecOf } from "../api/rest/jobs/job-body.ts";
import { AppError } from "../base/errors.ts";
import { exactJson } from "../base/json/exact-json.ts";
import { parseJsonText } from "../base/json/json-text.ts";
import type { JobSpec } from "../engine/jobs/domain/job-spec.ts";

/** @param job JSON in bytes, or an object whose `input` may be bytes @throws AppError malformed_json, payload_too_large, invalid_argument */
export function jobOfBody(job: object): JobSpec {
  const json = parseJsonText(job instanceof Uint8Array ? job : Buffer.from(bodyText(job)));
  if (json.kind === "invalid") throw new AppError(json.code, json.message);
  const { value: body } = json;
  // Ajv compiles a schema once, at its first use.
  requireShape(compileShape<Body>(JobBody), body);
  return jobSpecOf(body, JSON.stringify(memberOf(exactJson(body, json.text), "input")));
}

/** @throws TypeError for what is no JSON */
export function bodyText(job: object): string {
  const input = "input" in job ? job.input : null;
  const isBytes = input instanceof Uint8Array && "inputContentType" in job;
  return JSON.stringify({ ...job, input: isBytes ? Buffer.from(input).toString("base64") : input });
}

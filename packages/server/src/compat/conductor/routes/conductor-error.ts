/** Errors as Conductor's clients read them. */
import { hostname } from "node:os";

import type { FastifyReply, FastifyRequest } from "fastify";
import { z } from "zod";

import { asAppError } from "../../../api/http/problem.ts";
import { AppError, ERRORS } from "../../../base/errors.ts";
import type { SpecProblem } from "../../../base/names.ts";

export function answerConductorError(
  error: unknown,
  request: FastifyRequest,
  reply: FastifyReply,
): void {
  const appError = asAppError(error, request);
  const { http: status, isRetryable } = ERRORS[appError.code];
  const problems = problemsOf(appError);
  void reply
    .code(status)
    .type("application/json")
    .send(
      JSON.stringify({
        status,
        code: appError.code,
        message: messageOf(appError),
        ...(problems.length === 0 && { instance: hostname() }),
        retryable: isRetryable,
        // SDKs fetch another token for this one.
        ...(status === 401 && { error: "INVALID_TOKEN" }),
        ...(problems.length > 0 && {
          validationErrors: problems.map(({ field: path, message }) => ({ path, message })),
        }),
      }),
    );
}

const Facts = z.object({
  runId: z.string().optional(),
  name: z.string().optional(),
  version: z.number().optional(),
  jobId: z.string().optional(),
});

/** In Conductor's words where programs may look for them. */
export function messageOf({ code, message, details }: AppError): string {
  const { runId, name, version = null, jobId } = Facts.safeParse(details).data ?? {};
  if (code === "run_not_found" && runId !== undefined) {
    return `No such workflow found by id: ${runId}`;
  }
  if (code === "workflow_not_found" && name !== undefined) {
    return `No such workflow found by name: ${name}, version: ${version}`;
  }
  if (code === "job_not_found" && jobId !== undefined) {
    return `Task not found for taskId: ${jobId}`;
  }
  if (code === "payload_too_large") {
    return `${message}. The settings are BATON_CONDUCTOR_PAYLOAD_BYTES_MAX for executions, and BATON_PAYLOAD_BYTES_MAX for the rest.`;
  }
  return message;
}

const Problems = z.array(z.object({ field: z.string(), message: z.string() }));

function problemsOf({ details }: AppError): readonly SpecProblem[] {
  return Problems.safeParse(details["problems"]).data ?? [];
}

/** Reads a part of a request. @throws AppError invalid_argument */
export function read<Shape>(schema: z.ZodType<Shape>, value: unknown): Shape {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  throw invalid(issuesOf(result.error));
}

export function issuesOf(error: z.ZodError | undefined): readonly SpecProblem[] {
  return (error?.issues ?? []).map(({ path, message }) => ({
    field: z.core.toDotPath(path),
    message: `${z.core.toDotPath(path) || "the body"}: ${message}`,
  }));
}

/** @param problems at least one */
export function invalid(problems: readonly SpecProblem[]): AppError {
  const message = `Validation failed, check below errors for detail. ${problems[0]?.message}`;
  return new AppError("invalid_argument", message, { problems });
}

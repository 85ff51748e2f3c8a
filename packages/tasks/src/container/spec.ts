/** The container of an attempt, as both runners get it. */
import { randomBytes } from "node:crypto";

import type { TaskContext } from "@baton/sdk";

import type { ContainerRequest } from "./input.ts";

export const INPUT_FILE = "/baton/input/input.json";
export const RESULT_FILE = "/baton/result.json";
/** With its wrapping it fits into the server's default limit of 1 MiB. */
export const RESULT_BYTES_MAX = 1_000_000;
/** Between SIGTERM and SIGKILL. */
export const KILL_AFTER_SECONDS = 5;

export const LABEL = {
  installation: "baton.installation",
  jobId: "baton.job-id",
  attempt: "baton.attempt",
  leaseMs: "baton.lease-ms",
} as const;

export type Labels = Readonly<Record<string, string>>;

export interface ContainerSpec extends Omit<ContainerRequest, "input"> {
  /** Unique, and at most 63 characters. */
  readonly name: string;
  readonly labels: Labels;
  /** The labels that all containers of the job have. */
  readonly jobLabels: Labels;
  readonly leaseMs: number;
  /** JSON. */
  readonly inputText: string | undefined;
}

/** @param request checked against the worker's permissions */
export function containerSpec(
  { input, ...request }: ContainerRequest,
  { fence: { jobId, attempt } }: TaskContext,
  { installation, leaseMs }: { readonly installation: string; readonly leaseMs: number },
): ContainerSpec {
  const jobLabels = { [LABEL.installation]: installation, [LABEL.jobId]: jobId };
  return {
    ...request,
    name: `baton-${jobId}-${attempt}-${randomBytes(4).toString("hex")}`,
    labels: { ...jobLabels, [LABEL.attempt]: String(attempt), [LABEL.leaseMs]: String(leaseMs) },
    jobLabels,
    leaseMs,
    inputText: input === undefined ? undefined : JSON.stringify(input),
    env: {
      ...request.env,
      BATON_JOB_ID: jobId,
      BATON_JOB_ATTEMPT: String(attempt),
      ...(input !== undefined && { BATON_INPUT_FILE: INPUT_FILE }),
      ...(request.resultFrom === "file" && { BATON_RESULT_FILE: RESULT_FILE }),
    },
  };
}

/**
 * Keeps jobs that servers run themselves from callers who cannot steer runs: such a job starts workflows, completes their tasks and
 * runs scripts, with the permissions of the server.
 */
import { EVENT_TASK, SYSTEM_QUEUE } from "../domain/new-job.ts";
import type { Permission } from "../domain/scope.ts";
import { AppError } from "../errors.ts";
import type { Operations } from "./operations.ts";

/** What such a job can do, and its caller must be allowed to do. */
export const SYSTEM_JOB_PERMISSIONS = [
  "runs:start",
  "runs:change",
] as const satisfies readonly Permission[];

/** @param missing the permission that the caller does not have */
export function withoutSystemJobs(
  operations: Operations,
  caller: string,
  missing: Permission,
): Pick<Operations, "submit" | "schedulePut" | "scheduleApply"> {
  const check = ({
    task,
    queue,
  }: {
    readonly task: string;
    readonly queue?: string | undefined;
  }) => {
    if (task !== EVENT_TASK && queue !== SYSTEM_QUEUE) return;
    throw new AppError(
      "permission_denied",
      `${JSON.stringify(caller)} needs the permission ${missing} for jobs of the task ${EVENT_TASK} and of the queue ${SYSTEM_QUEUE}.`,
      { permission: missing },
    );
  };
  return {
    submit: async (specs, ...given) => {
      specs.forEach(check);
      return operations.submit(specs, ...given);
    },
    schedulePut: async (request) => {
      check(request.job);
      return operations.schedulePut(request);
    },
    scheduleApply: async (options) => {
      for (const { job } of options.schedules) check(job);
      return operations.scheduleApply(options);
    },
  };
}

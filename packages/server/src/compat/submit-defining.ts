import type { Operations } from "../app/operations.ts";
import { AppError } from "../base/errors.ts";
import type { JobSpec, SubmitResult } from "../engine/jobs/domain/job-spec.ts";
import type { TaskDefinition } from "../engine/queues/domain/task-view.ts";

/**
 * Submits a job for clients that define no tasks: an unknown task is defined first.
 *
 * @throws AppError task_not_found when the caller may not define it
 */
export async function submitDefining(
  operations: Operations,
  given: JobSpec,
  definition: Omit<TaskDefinition, "name">,
): Promise<SubmitResult> {
  const spec = { ...given, mayLackLimitKey: true };
  const [result] = await operations.submit([spec]).catch(async (error: unknown) => {
    if (!(error instanceof AppError) || error.code !== "task_not_found") throw error;
    if (!(await operations.whoAmI()).permissions.includes("tasks:change")) throw error;
    await operations.taskPut({ ...definition, name: spec.task }, { isNewOnly: true });
    return operations.submit([spec]);
  });
  if (result === undefined) throw new Error("submit answered one job with no result");
  return result;
}

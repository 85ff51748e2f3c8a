import { AppError } from "../base/errors.ts";
import type { JobSpec } from "../engine/domain/job-spec.ts";
import type { JobTarget } from "../engine/domain/job-target.ts";

/**
 * The target that a job spec describes.
 *
 * @throws AppError invalid_argument: it has an option that makes no sense for a job that runs again and again
 */
export function jobTargetOf(spec: JobSpec): JobTarget {
  const {
    inputContentType,
    delayMs,
    runAt,
    idempotencyKey,
    uniqueKey,
    onConflict,
    debounce,
    ...target
  } = spec;
  const single = {
    inputContentType,
    delayMs,
    runAt,
    idempotencyKey,
    uniqueKey,
    onConflict,
    debounce,
  };
  for (const [name, value] of Object.entries(single)) {
    if (value === undefined) continue;
    throw new AppError("invalid_argument", `job.${name} must be absent in a schedule`, {
      field: `job.${name}`,
    });
  }
  return target;
}

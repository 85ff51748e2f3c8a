import { JOB_OPTIONS, optionsAt, pickOptions } from "@baton/sdk/internal";

import { AppError } from "../base/errors.ts";
import type { JobSpec } from "../engine/jobs/domain/job-spec.ts";
import type { JobTarget } from "../engine/jobs/domain/job-target.ts";

/**
 * The target that a job spec describes.
 *
 * @throws AppError invalid_argument: it has an option that makes no sense for a job that runs again and again
 */
export function jobTargetOf(spec: JobSpec): JobTarget {
  for (const name in pickOptions(JOB_OPTIONS, spec)) {
    if (name in optionsAt("schedule")) continue;
    throw new AppError("invalid_argument", `job.${name} must be absent in a schedule`, {
      field: `job.${name}`,
    });
  }
  return spec;
}

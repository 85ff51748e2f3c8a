/** Older relays and streams send jobs concurrently, without knowing their order. So an ordered job is refused until its sender says that no earlier one is left. */
import { AppError } from "../../../base/errors.ts";
import type { JobSpec } from "../../jobs/domain/job-spec.ts";
import type { CheckedJob } from "./submit-check.ts";
import { isOrdered } from "../../jobs/domain/new-job.ts";

/** @param jobs of one call @throws AppError order_required */
export function requireOrder([first]: readonly JobSpec[], jobs: readonly CheckedJob[]): void {
  if ((first?.isInOrder ?? first?.waitedMs === undefined) || !jobs.some(isOrdered)) return;
  const message =
    "The job is ordered, so it waits for earlier entries. If there are none, upgrade the relay.";
  throw new AppError("order_required", message);
}

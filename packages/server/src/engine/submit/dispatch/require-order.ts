/**
 * Relays and streams of bulks can send calls concurrently, so a later call can arrive first. That would swap the jobs of an ordered key.
 * A call from such a sender that has an ordered job is therefore refused, until the sender states (`isInOrder`) that none of its earlier
 * calls is under way.
 */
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

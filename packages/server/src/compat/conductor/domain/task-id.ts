/**
 * Ids of tasks. One that a worker runs is named by its job and attempt, which is the fence of its updates: a late one changes
 * nothing. Others are named by their run and reference.
 */
import { isUuid } from "../../../base/job-id.ts";
import type { AttemptRef } from "../../../engine/domain/job.ts";

export function jobTaskId({ jobId, attempt }: AttemptRef): string {
  return `${jobId}.${attempt}`;
}

export function stepTaskId(runId: string, reference: string): string {
  return `${runId}.${reference}`;
}

export type TaskPlace =
  | ({ readonly kind: "job" } & AttemptRef)
  | { readonly kind: "step"; readonly runId: string; readonly reference: string };

/** What a task's id names; undefined when it is none of Baton's. */
export function parseTaskId(taskId: string): TaskPlace | undefined {
  const [id = "", ...rest] = taskId.split(".");
  const place = rest.join(".");
  if (!isUuid(id) || place === "") return undefined;
  if (/^\d{1,9}$/.test(place)) return { kind: "job", jobId: id, attempt: Number(place) };
  return { kind: "step", runId: id, reference: place };
}

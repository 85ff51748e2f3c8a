/**
 * Ids of tasks. Those of executions are named by their run and their number in it. Other jobs, and the tasks of executions that
 * 0.1.0 has started, are named by their job and attempt or by their run and reference.
 */
import { isUuid } from "../../../base/job-id.ts";
import type { AttemptRef } from "../../../engine/domain/job.ts";

export function jobTaskId({ jobId, attempt }: AttemptRef): string {
  return `${jobId}.${attempt}`;
}

export function stepTaskId(runId: string, reference: string): string {
  return `${runId}.${reference}`;
}

/** The id says how an update reaches the task, since each way needs other permissions. */
const LETTERS = { w: "worker", c: "child", s: "server" } as const;
type Runner = (typeof LETTERS)[keyof typeof LETTERS];

export function entryTaskId(
  runId: string,
  {
    number,
    type,
    isPolled,
  }: { readonly number: number; readonly type: string; readonly isPolled?: true },
): string {
  const other = type === "SUB_WORKFLOW" ? "c" : "s";
  return `${runId}_${isPolled === true ? "w" : other}${number}`;
}

export type TaskPlace =
  | { readonly kind: "entry"; readonly runId: string; readonly number: number; readonly by: Runner }
  | ({ readonly kind: "job" } & AttemptRef)
  | { readonly kind: "step"; readonly runId: string; readonly reference: string };

/** What a task's id names; undefined when it is none of Baton's. */
export function parseTaskId(taskId: string): TaskPlace | undefined {
  const [, runId = "", letter, number] = /^(.{36})_([wcs])(\d{1,9})$/.exec(taskId) ?? [];
  if (isUuid(runId) && (letter === "w" || letter === "c" || letter === "s")) {
    return { kind: "entry", runId, number: Number(number), by: LETTERS[letter] };
  }
  const [id = "", ...rest] = taskId.split(".");
  const place = rest.join(".");
  if (!isUuid(id) || place === "") return undefined;
  if (/^\d{1,9}$/.test(place)) return { kind: "job", jobId: id, attempt: Number(place) };
  return { kind: "step", runId: id, reference: place };
}

/**
 * Ids of tasks. Those of executions are named by their run and their number in it. Other jobs, and the tasks of executions that
 * 0.1.0 has started, are named by their job and attempt or by their run and reference.
 *
 * These numbers are reused after a restore of the database, so from then on ids have its epoch as a suffix.
 */
import { isUuid } from "../../../base/job-id.ts";
import type { AttemptRef } from "../../../engine/jobs/domain/job.ts";

export function jobTaskId({ jobId, attempt }: AttemptRef, epoch?: number): string {
  return `${jobId}.${attempt}${suffixOf(epoch)}`;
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
    epoch,
  }: {
    readonly number: number;
    readonly type: string;
    readonly isPolled?: true;
    readonly epoch?: number | undefined;
  },
): string {
  const other = type === "SUB_WORKFLOW" ? "c" : "s";
  return `${runId}_${isPolled === true ? "w" : other}${number}${suffixOf(epoch)}`;
}

function suffixOf(epoch = 0): string {
  return epoch === 0 ? "" : `e${epoch}`;
}

/** An attempt as its worker names it. */
export interface NamedAttempt extends AttemptRef {
  /** Absent: 0. */
  readonly epoch?: number;
}

export type TaskPlace =
  | { readonly kind: "entry"; readonly runId: string; readonly number: number; readonly by: Runner }
  | ({ readonly kind: "job" } & NamedAttempt)
  | { readonly kind: "step"; readonly runId: string; readonly reference: string };

/** What a task's id names; undefined when it is none of Baton's. */
export function parseTaskId(taskId: string): TaskPlace | undefined {
  const [, runId = "", letter, number] =
    /^(.{36})_([wcs])(\d{1,9})(?:e\d{13})?$/.exec(taskId) ?? [];
  if (isUuid(runId) && (letter === "w" || letter === "c" || letter === "s")) {
    return { kind: "entry", runId, number: Number(number), by: LETTERS[letter] };
  }
  const [id = "", ...rest] = taskId.split(".");
  const place = rest.join(".");
  if (!isUuid(id) || place === "") return undefined;
  const [, attempt, epoch] = /^(\d{1,9})(?:e(\d{13}))?$/.exec(place) ?? [];
  if (attempt !== undefined)
    return {
      kind: "job",
      jobId: id,
      attempt: Number(attempt),
      ...(epoch && { epoch: Number(epoch) }),
    };
  return { kind: "step", runId: id, reference: place };
}

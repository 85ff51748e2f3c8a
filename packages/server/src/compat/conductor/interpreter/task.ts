/** The tasks of an execution, as they are stored. Each attempt is a task. */
import type { WorkAddress } from "../../../workflows/interpreters/domain/interpreter.ts";
import type { EntryHeader } from "../../../workflows/interpreters/domain/journal.ts";

export type Status =
  | "SCHEDULED"
  | "IN_PROGRESS"
  | "COMPLETED"
  | "COMPLETED_WITH_ERRORS"
  | "SKIPPED"
  | "FAILED"
  | "FAILED_WITH_TERMINAL_ERROR"
  | "TIMED_OUT"
  | "CANCELED";

/**
 * Where a task is in the definition: its index in a list, after the path of the task around that list and the list's name. Numbers
 * are in sequence: indexes, and the iterations of a loop. Texts are not: the branches of a fork, and the cases of a switch.
 */
export type Path = readonly (number | string)[];

export interface Task extends EntryHeader {
  /** Empty for a task that was skipped before its turn. */
  readonly path: Path;
  /** Without the number of an iteration. */
  readonly reference: string;
  /** As in its definition. */
  readonly type: string;
  readonly name: string;
  /** Workers poll for it. */
  readonly isPolled?: true;
  readonly isOptional?: true;
  readonly isPermissive?: true;
  /** In a dynamic fork: the step of that fork in the outline, and the branch. */
  readonly fork?: readonly [step: string, branch: number];
  readonly seq: number;
  status: Status;
  reason?: string | undefined;
  retryCount: number;
  /** The number of the attempt before it. */
  readonly retryOf?: number | undefined;
  /** The restore epochs in the ids of this attempt and the previous one, see task-id.ts. */
  readonly epoch?: number | undefined;
  readonly retryOfEpoch?: number | undefined;
  /** It has timed out, and the execution with it. */
  isFatal?: boolean | undefined;
  /** Set when its job, which runs at most once, has ended. */
  isInDoubt?: boolean | undefined;
  /** A later attempt has taken its place. */
  isRetried?: boolean | undefined;
  /** It has ended, and what follows it is scheduled. */
  isExecuted?: boolean | undefined;
  scheduledMs: number;
  /** When its first attempt was scheduled, if this is a later one. */
  readonly firstMs?: number | undefined;
  /** A polled task normally has none: its start is the first lease of its job. */
  startMs?: number | undefined;
  endMs?: number | undefined;
  /** It starts no earlier. */
  notBeforeMs?: number | undefined;
  readonly delaySeconds?: number | undefined;
  callbackSeconds?: number | undefined;
  /** When one of its timeouts can be over. */
  checkMs?: number | undefined;
  /** Its job, its child run or its wait has been started. */
  hasWork?: boolean | undefined;
  jobId?: string | undefined;
  /** Its worker gets the values of secrets. */
  hasSecrets?: true | undefined;
  /** With `asyncComplete`: its job has ended, and it waits for an update. */
  isCalled?: boolean | undefined;
  domain?: string | undefined;
  readonly priority: number;
  responseSeconds?: number | undefined;
  workerId?: string | undefined;
  /** Of a SUB_WORKFLOW: its run, and that run's name and version. */
  child?: { readonly id: string; readonly title: string } | undefined;
  /** Of a WAIT: its end. */
  dueMs?: number | undefined;
  /** Of a DO_WHILE. */
  iteration?: number | undefined;
  /** Of a switch: the tasks of its case follow it. */
  readonly hasCase?: true;
  /** Of a JOIN that has ended: the tasks whose outputs it has. */
  members?: readonly number[] | undefined;
}

/** The types of tasks that a signal can end. */
export const SIGNALLED: ReadonlySet<string> = new Set(["WAIT", "HUMAN", "HTTP", "EVENT"]);

export function isTask(head: EntryHeader): head is Task {
  return "path" in head;
}

export function hasEnded({ status }: Pick<Task, "status">): boolean {
  return status !== "SCHEDULED" && status !== "IN_PROGRESS";
}

export function hasFailed({ status }: Pick<Task, "status">): boolean {
  return FAILURES.has(status);
}

const FAILURES: ReadonlySet<Status> = new Set([
  ...(["FAILED", "FAILED_WITH_TERMINAL_ERROR", "TIMED_OUT", "CANCELED"] as const),
]);

export function isFork(type: string): boolean {
  return type === "FORK_JOIN" || type === "FORK" || type === "FORK_JOIN_DYNAMIC";
}

export function isSwitch(type: string): boolean {
  return type === "SWITCH" || type === "DECISION";
}

/** Types that only direct the flow. They have no definitions of tasks, no retries and no timeouts. */
export function isOperator(type: string): boolean {
  return isFork(type) || isSwitch(type) || OTHER_OPERATORS.has(type);
}

const OTHER_OPERATORS: ReadonlySet<string> = new Set([
  ...["JOIN", "EXCLUSIVE_JOIN", "DO_WHILE", "NOOP", "SET_VARIABLE", "TERMINATE"],
]);

/** Types that Conductor runs within the decision that schedules them. Here they are jobs, and the execution waits for these. */
export function isScript(type: string): type is "INLINE" | "LAMBDA" | "JSON_JQ_TRANSFORM" {
  return type === "INLINE" || type === "LAMBDA" || type === "JSON_JQ_TRANSFORM";
}

/** The iteration of the innermost loop around a path; 0 outside of loops. */
export function iterationOf(path: Path): number {
  const found = path.findLast((part, depth) => depth % 2 === 1 && typeof part === "number");
  return typeof found === "number" ? found : 0;
}

export function shownReference({ reference, path }: Pick<Task, "reference" | "path">): string {
  const iteration = iterationOf(path);
  return iteration === 0 ? reference : `${reference}__${iteration}`;
}

/** With or without the number of its iteration. */
export function isNamed(task: Task, reference: string): boolean {
  return task.reference === reference || shownReference(task) === reference;
}

/** False for an empty `outer`, the path of a task that was skipped before it was scheduled. */
export function isInside(path: Path, outer: Path): boolean {
  return (
    outer.length > 0 &&
    path.length > outer.length &&
    outer.every((part, depth) => path[depth] === part)
  );
}

/** The path of the task before or after one in its list. */
export function beside(path: Path, by: 1 | -1): Path {
  return [...path.slice(0, -1), Number(path.at(-1)) + by];
}

/** How two paths are in the order of an execution. One inside of the other is `same`. */
export function orderOf(left: Path, right: Path): "same" | "before" | "after" | "parallel" {
  const depth = left.findIndex((part, at) => at < right.length && part !== right[at]);
  if (depth < 0) return "same";
  const [one, other] = [left[depth], right[depth]];
  if (typeof one !== "number" || typeof other !== "number") return "parallel";
  return one < other ? "before" : "after";
}

/** @param names of the outline's steps, by reference */
export function placeOf(task: Task, names: ReadonlyMap<string, string>): WorkAddress {
  const [step = names.get(task.reference) ?? "", branch] = task.fork ?? [];
  return { entry: task.number, step, branch };
}

/**
 * The timeouts of tasks and of the execution, and the ends of waits. An execution does not hear of polls, so it looks at a task's
 * job when a timeout can be over at the earliest. The engine watches `responseTimeoutSeconds`.
 */
import type { JobProgress } from "../../../workflows/interpreters/domain/interpreter.ts";
import type { ConductorTaskDef } from "../domain/definition.ts";
import { outputSoFar, pollsOf, reportedSeconds } from "../domain/reported.ts";
import { Failure, type Execution } from "./execution.ts";
import { hasEnded, type Task } from "./task.ts";

interface Limit {
  readonly dueMs: number;
  /** Undefined: it has not begun to count. */
  readonly reason: string | undefined;
}

/** Notes when a task that has just got its work must be looked at. */
export function watchTime(execution: Execution, task: Task, policy: ConductorTaskDef): void {
  const [first] = limitsOf(execution, task, policy, undefined);
  if (first !== undefined) execution.change(task, { checkMs: first.dueMs });
}

/** Ends the waits that are over. */
export function endWaits(execution: Execution): boolean {
  const isOver = (task: Task): boolean =>
    task.status === "IN_PROGRESS" && (task.dueMs ?? Infinity) <= execution.host.nowMs;
  const over = [...execution.tasks.open.values().filter(isOver)];
  for (const task of over) execution.end(task, { status: "COMPLETED" });
  return over.length > 0;
}

/** @throws Failure */
export async function checkTimeouts(execution: Execution): Promise<void> {
  const { host, tasks } = execution;
  const endMs = deadlineOf(execution);
  const { timeoutSeconds: seconds } = tasks.workflow;
  if (endMs <= host.nowMs) {
    const elapsed = Math.floor((host.nowMs - endMs) / 1_000) + Number(seconds);
    const configured = `Timeout configured as ${seconds} seconds. Timeout policy configured to TIME_OUT_WF`;
    throw new Failure(`Workflow timed out after ${elapsed} seconds. ${configured}`, "TIMED_OUT");
  }
  const due = [...tasks.open.values().filter(({ checkMs = Infinity }) => checkMs <= host.nowMs)];
  if (due.length === 0) return;
  const jobs = await host.jobs(due.flatMap(({ jobId }) => jobId ?? []));
  for (const task of due.filter((one) => !hasEnded(one)))
    await checkTask(execution, task, jobs.get(task.jobId ?? ""));
}

/** Ends a task whose time is over, or notes when to look again. */
export async function checkTask(
  execution: Execution,
  task: Task,
  job: JobProgress | undefined,
): Promise<void> {
  const policy = await execution.policyOf(task, await execution.definitionOf(task));
  const [first] = limitsOf(execution, task, policy, job);
  if (first?.reason === undefined || first.dueMs > execution.host.nowMs) {
    return execution.change(task, { checkMs: first?.dueMs });
  }
  task.isFatal = policy.timeoutPolicy !== "RETRY";
  execution.stop(task, { status: "TIMED_OUT", reason: first.reason, output: outputSoFar(job) });
}

/** Asks for a decision when something can be due. */
export function setAlarm(execution: Execution): void {
  const { host, tasks } = execution;
  const isPaused = host.run.isPaused;
  if (!isPaused) host.wakeAt(deadlineOf(execution));
  for (const task of tasks.open) {
    if (task.status === "IN_PROGRESS" && task.dueMs !== undefined) host.wakeAt(task.dueMs);
    if (!isPaused && task.checkMs !== undefined) host.wakeAt(task.checkMs);
  }
}

/** A retry and the end of a pause give the execution its whole time again. */
function deadlineOf({ tasks: { workflow }, memo, host }: Execution): number {
  const { timeoutPolicy, timeoutSeconds } = workflow;
  if (timeoutPolicy !== "TIME_OUT_WF" || !timeoutSeconds) return Infinity;
  return (memo.retriedMs ?? host.run.startedMs) + timeoutSeconds * 1_000;
}

/** The earliest first. */
function limitsOf(
  execution: Execution,
  task: Task,
  { timeoutSeconds, pollTimeoutSeconds, totalTimeoutSeconds, timeoutPolicy }: ConductorTaskDef,
  job: JobProgress | undefined,
): readonly Limit[] {
  if (timeoutPolicy === "ALERT_ONLY") return [];
  const { nowMs } = execution.host;
  const policy = timeoutPolicy ?? "TIME_OUT_WF";
  const since = (ms: number): number => Math.floor((nowMs - ms) / 1_000);
  const limits: Limit[] = [];
  if (totalTimeoutSeconds) {
    const fromMs = task.firstMs ?? task.scheduledMs;
    const elapsed = `elapsed ${since(fromMs)} seconds across all attempts including retry delays`;
    const reason = `Task ${task.name}/${execution.idOf(task)} exceeded total timeout of ${totalTimeoutSeconds} seconds (${elapsed}). Timeout policy: ${policy}`;
    limits.push({ dueMs: fromMs + totalTimeoutSeconds * 1_000, reason });
  }
  const startMs =
    task.isPolled === true
      ? pollsOf(job).firstMs || undefined
      : Math.max(task.startMs ?? nowMs, task.notBeforeMs ?? 0);
  if (timeoutSeconds) {
    const fromMs = startMs ?? Math.max(nowMs, task.notBeforeMs ?? 0);
    const reason = `Task timed out after ${since(fromMs)} seconds. Timeout configured as ${timeoutSeconds} seconds. Timeout policy configured to ${policy}`;
    limits.push({
      dueMs: fromMs + timeoutSeconds * 1_000,
      reason: startMs === undefined ? undefined : reason,
    });
  }
  if (pollTimeoutSeconds && task.isPolled === true) {
    const postponedMs =
      job?.error?.code === "IN_PROGRESS"
        ? (job.leases.at(-1)?.atMs ?? nowMs) + reportedSeconds(job.error) * 1_000
        : undefined;
    const waitsFromMs = postponedMs ?? task.notBeforeMs ?? task.scheduledMs;
    const isWaiting =
      job?.state !== "running" && (startMs === undefined || postponedMs !== undefined);
    const fromMs = isWaiting ? waitsFromMs : nowMs;
    const reason = `Task poll timed out after ${since(fromMs)} seconds. Poll timeout configured as ${pollTimeoutSeconds} seconds. Timeout policy configured to ${policy}`;
    limits.push({
      dueMs: fromMs + pollTimeoutSeconds * 1_000,
      reason: isWaiting ? reason : undefined,
    });
  }
  return limits.toSorted((left, right) => left.dueMs - right.dueMs);
}

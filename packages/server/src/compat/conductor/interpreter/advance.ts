/**
 * Advances an execution as far as it can go. Each round acts on the tasks that have ended, by a retry or by what follows them, and then
 * runs the operators and scripts. When no round changes anything, other work starts and JOINs are looked at. This is the order in
 * which Conductor numbers tasks, and a rerun goes by these numbers.
 */
import { backoffSeconds, retriesOf } from "../domain/task-definition.ts";
import { finish } from "./finish.ts";
import { Failure, NATIVE, type EndStatus, type Execution } from "./execution.ts";
import { isIterationDue, runJoin, runOperator, TERMINATIONS } from "./operators.ts";
import { Schedule } from "./schedule.ts";
import { refuseOutputs } from "./schemas.ts";
import { isEvaluating } from "./scripts.ts";
import { hasEnded, hasFailed, isOperator, isScript, orderOf, type Task } from "./task.ts";
import { checkTimeouts, endWaits } from "./timeouts.ts";
import { isUnstarted, startWork } from "./work.ts";

const END_STATUS: Partial<Record<Task["status"], EndStatus>> = {
  CANCELED: "TERMINATED",
  TIMED_OUT: "TIMED_OUT",
};

/** @throws Failure */
export async function advance(execution: Execution): Promise<void> {
  const { host, memo } = execution;
  const { isPaused } = host.run;
  if (!isPaused) await checkTimeouts(execution);
  memo.isDeciding = undefined;
  while (memo.status === undefined) {
    const isHeld = isPaused || (await isWaitingForScripts(execution));
    const hasChanged = !isHeld && (await round(execution));
    if (memo.status !== undefined) return;
    await refuseOutputs(execution);
    if (
      !hasChanged &&
      !(await startOthers(execution, isPaused || !(await isWaitingForScripts(execution))))
    ) {
      if (await isWaitingForScripts(execution)) memo.isDeciding = true;
      return;
    }
    if (host.spend(1)) {
      memo.isDeciding = true;
      await startOthers(execution, false);
      return host.wakeAt(host.nowMs);
    }
  }
}

/** Whether the task holds up the execution until its job has ended. */
async function isAwaited({ tasks }: Execution, task: Task): Promise<boolean> {
  return isScript(task.type) || (await tasks.input(task))["asyncComplete"] !== true;
}

function isInRound({ type }: Task): boolean {
  return isScript(type) || type === "EVENT";
}

async function isWaitingForScripts(execution: Execution): Promise<boolean> {
  if (isEvaluating(execution)) return true;
  for (const task of execution.tasks.open) {
    const isAtWork = task.jobId !== undefined && isInRound(task) && !hasEnded(task);
    if (isAtWork && (await isAwaited(execution, task))) return true;
  }
  return false;
}

/** @returns whether anything has changed */
async function round(execution: Execution): Promise<boolean> {
  const { tasks, memo, host } = execution;
  // An iteration that has waited for a script belongs to the round before.
  for (const task of [...tasks.open.values().filter(({ type }) => type === "DO_WHILE")])
    if (isIterationDue(execution, task) && !hasEnded(task)) await runOperator(execution, task);
  if (isEvaluating(execution)) return false;
  const schedule = new Schedule(execution);
  for (const path of memo.due) await schedule.at({ ...tasks.at(path.slice(0, -2)), path });
  const ended = new Map<Task, Partial<Task>>();
  const running: Task[] = [];
  for (const task of tasks.open) {
    if (!hasEnded(task)) running.push(task);
    else if (hasFailed(task) && (await retry(execution, task, schedule)))
      ended.set(task, { isRetried: true });
    else {
      if (task.hasCase !== true && task.type !== "TERMINATE") await schedule.after(task);
      ended.set(task, { isExecuted: true });
    }
  }
  const { termination } = tasks;
  if (termination !== undefined && !running.some((task) => isRerunBefore(task, termination)))
    return complete(execution, termination);
  if (schedule.isWaiting) return false;
  const before = memo.count;
  schedule.commit();
  memo.due = [];
  if (running.length === 0 && schedule.count === 0) return complete(execution, undefined);
  for (const [task, changes] of ended) execution.change(task, changes);
  host.spend(schedule.count);
  let hasChanged = ended.size > 0 || schedule.count > 0;
  const added = Array.from(
    { length: schedule.count },
    (_, index) => tasks.numbered(before + index + 1) ?? [],
  ).flat();
  for (const task of [...running, ...added]) {
    if (hasEnded(task) || task.type === "JOIN") continue;
    if (isOperator(task.type)) hasChanged = (await runOperator(execution, task)) || hasChanged;
    else if (isInRound(task) && isUnstarted(task))
      hasChanged = (await startWork(execution, task)) || hasChanged;
  }
  return hasChanged;
}

/** A SUB_WORKFLOW is rerun alone: the TERMINATE after it stays, and must not cancel it. */
function isRerunBefore({ type, scheduledMs, path }: Task, termination: Task): boolean {
  const isLater = scheduledMs > termination.scheduledMs;
  return type === "SUB_WORKFLOW" && isLater && orderOf(path, termination.path) === "before";
}

/** @returns whether a task has ended */
async function startOthers(execution: Execution, isJoining: boolean): Promise<boolean> {
  let hasEnds = false;
  const open = [...execution.tasks.open];
  for (const task of open) {
    if (isUnstarted(task)) hasEnds = (await startWork(execution, task)) || hasEnds;
  }
  hasEnds = endWaits(execution) || hasEnds;
  await refuseOutputs(execution);
  if (hasEnds) return true;
  for (const task of isJoining ? open : []) {
    if (task.type === "JOIN" && !hasEnded(task) && (await runJoin(execution, task))) return true;
  }
  return false;
}

/** Schedules the next attempt of a task that has failed. @returns false when the execution goes on without @throws Failure */
async function retry(execution: Execution, task: Task, schedule: Schedule): Promise<boolean> {
  const { nowMs } = execution.host;
  if (task.isFatal === true) throw new Failure(task.reason ?? "", "TIMED_OUT", task);
  const definition = await execution.definitionOf(task);
  const policy = await execution.policyOf(task, definition);
  const isRetriable =
    (task.status === "FAILED" || task.status === "TIMED_OUT") && !isOperator(task.type);
  const status = END_STATUS[task.status] ?? "FAILED";
  if (
    !isRetriable ||
    policy === NATIVE ||
    (await execution.isInDoubt(task)) ||
    task.retryCount >= (definition.retryCount ?? retriesOf(policy))
  ) {
    if (task.isOptional) execution.change(task, { status: "COMPLETED_WITH_ERRORS" });
    else if (!task.isPermissive)
      throw new Failure(failureText(execution, task, status), status, task);
    return false;
  }
  const firstMs = task.firstMs ?? task.scheduledMs;
  const elapsed = Math.floor((nowMs - firstMs) / 1_000);
  if (policy.totalTimeoutSeconds && elapsed >= policy.totalTimeoutSeconds) {
    const limit = `total timeout of ${policy.totalTimeoutSeconds} seconds (elapsed ${elapsed} seconds across all attempts)`;
    throw new Failure(
      `Task ${execution.idOf(task)}/${task.name} exceeded ${limit}. No further retries will be attempted.`,
      status,
      task,
    );
  }
  const seconds = backoffSeconds(policy, task.retryCount);
  const jitterMs = Math.floor(Math.random() * ((policy.backoffJitterMs ?? 0) + 1));
  await schedule.again(task, {
    ...{ reason: task.reason, firstMs, delaySeconds: seconds, callbackSeconds: seconds },
    notBeforeMs: nowMs + seconds * 1_000 + jitterMs,
  });
  return true;
}

function failureText(execution: Execution, task: Task, status: string): string {
  return `Task ${execution.idOf(task)} failed with status: ${status} and reason: '${task.reason ?? null}'`;
}

/** Permissive tasks that have failed fail the execution now. @throws Failure */
async function complete(execution: Execution, termination: Task | undefined): Promise<true> {
  const isLeft = (task: Task): boolean =>
    task.isPermissive === true && !task.isOptional && !task.isRetried && hasFailed(task);
  const failed = [...execution.tasks.all.values().filter(isLeft)];
  if (failed.length > 0) {
    throw new Failure(failed.map((task) => failureText(execution, task, task.status)).join(". "));
  }
  if (termination === undefined) {
    await finish(execution, { status: "COMPLETED" });
    return true;
  }
  const { terminationStatus, terminationReason: given } = await execution.tasks.input(termination);
  const status = TERMINATIONS.find((one) => one === terminationStatus) ?? "COMPLETED";
  const isGiven = typeof given === "string" && given.trim() !== "";
  const reason = isGiven
    ? given
    : `Workflow is ${status} by TERMINATE task: ${execution.idOf(termination)}`;
  if (status !== "COMPLETED") {
    execution.change(termination, { isExecuted: true });
    throw new Failure(reason, status, termination);
  }
  await finish(execution, { status, reason });
  return true;
}

/** What people do to executions: retry, rerun and restart. All functions throw RefusedChange. */
import { isUuid } from "../../../base/job-id.ts";
import { RefusedChange } from "../../../workflows/runs/domain/decision.ts";
import type { ChildEnd } from "../../../workflows/runs/domain/run-state.ts";
import { FAILURE_WORKFLOW } from "../domain/failure.ts";
import { childEnded } from "./children.ts";
import type { Execution } from "./execution.ts";
import { cancelTasks, keepOutput, outputOf } from "./finish.ts";
import { announce, markStep } from "./listeners.ts";
import { itemsOf } from "./operators.ts";
import { Schedule } from "./schedule.ts";
import { EARLIER_OUTPUT } from "./show.ts";
import { keyOf, type Payload } from "./task-list.ts";
import {
  beside,
  hasEnded,
  hasFailed,
  isFork,
  isInside,
  isSwitch,
  orderOf,
  type Task,
} from "./task.ts";
import { workEnded } from "./work.ts";

const NOT_AWAITED = "The parent does not wait for this execution any more.";
const NOTHING_TO_RETRY =
  "There are no retryable tasks! Use restart if you want to attempt entire workflow execution again.";

/** Gives each task that has failed or was cancelled another attempt. A SUB_WORKFLOW starts a new child. @param named by the operator */
export async function retry(execution: Execution, named?: Task): Promise<void> {
  const { tasks, memo } = execution;
  if (memo.status === undefined) await catchUp(execution);
  const failed = failedTasks(execution);
  const isHopeless = failed.every((task) => task.status === "CANCELED" && isKeptInPlace(task));
  if (isHopeless && memo.status !== undefined && memo.status !== "TIMED_OUT" && memo.count > 0) {
    throw new RefusedChange(NOTHING_TO_RETRY);
  }
  await refuseDoubts(execution, failed, named);
  await reopen(execution);
  Object.assign(memo, { retriedMs: execution.host.nowMs, follower: undefined });
  const schedule = new Schedule(execution);
  for (const task of failed) {
    if (isKeptInPlace(task)) {
      const isCounted =
        task.type === "EXCLUSIVE_JOIN" || (task.type === "DO_WHILE" && task.status !== "CANCELED");
      resume(execution, task, {
        retryCount: task.retryCount + (isCounted ? 1 : 0),
        reason: task.reason,
      });
      continue;
    }
    if (isSwitch(task.type)) memo.due.push(task.path);
    else await schedule.again(task, {});
    execution.change(task, { isRetried: true, isExecuted: true });
  }
  schedule.commit();
  tasks.reindex();
  await announce(execution, "RETRIED");
}

/** @param repeated get another attempt @param named by the operator, who so decides about it */
async function refuseDoubts(
  execution: Execution,
  repeated: readonly Task[],
  named?: Task,
): Promise<void> {
  for (const task of repeated) {
    if (task === named || !(await execution.isInDoubt(task))) continue;
    throw new RefusedChange(
      `Task ${task.reference} may have had its effect, and is not idempotent. To repeat it, rerun from that task or an earlier one.`,
    );
  }
}

/** A run that Baton has given up without its interpreter has not heard how its work ended. */
async function catchUp(execution: Execution): Promise<void> {
  const { host, tasks } = execution;
  for (const task of [...tasks.open].filter((one) => !hasEnded(one) && one.isCalled !== true)) {
    if (task.child !== undefined) await followChild(execution, task);
    const end = task.jobId === undefined ? undefined : await host.jobEnd(task.jobId);
    if (end !== undefined) await workEnded(execution, end);
  }
  for (const [key, { jobId }] of Object.entries(execution.memo.scripts)) {
    if ((await host.jobEnd(jobId)) !== undefined) delete execution.memo.scripts[key];
  }
}

/**
 * A child that had ended runs again. Its task waits for it, and what was cancelled because of it goes on.
 *
 * @param failure the child failed within its recovery; refused if the task has failed too
 */
export async function childReopened(
  execution: Execution,
  task: Task,
  failure: ChildEnd | undefined,
): Promise<void> {
  if ((task.isOptional === true && hasEnded(task)) || (failure !== undefined && hasFailed(task)))
    throw new RefusedChange(NOT_AWAITED);
  if (hasEnded(task)) await expectChild(execution, task);
  if (failure === undefined) await followChild(execution, task);
  else childEnded(execution, task, failure);
}

/** Prepares for {@link childReopened} in the same transaction, also if the task is optional. */
export async function expectChild(execution: Execution, task: Task): Promise<void> {
  if (task.isRetried === true) throw new RefusedChange(NOT_AWAITED);
  const failed = failedTasks(execution).filter((other) => other !== task);
  await refuseDoubts(
    execution,
    failed.filter(({ status }) => status === "CANCELED"),
  );
  await recallFollower(execution);
  await reopen(execution);
  forgetFailures(execution);
  execution.memo.retriedMs = execution.host.nowMs;
  for (const other of [task, ...failed]) {
    if (other.child !== undefined) {
      execution.change(other, {
        status: "IN_PROGRESS",
        reason: undefined,
        endMs: undefined,
        isExecuted: false,
      });
      if (other !== task) await followChild(execution, other);
    } else if (
      other.type === "JOIN" ||
      (other.type === "DO_WHILE" && isInside(task.path, other.path))
    ) {
      resume(execution, other, { reason: other.reason });
    } else if (other.status === "CANCELED") {
      resume(execution, other, isKeptInPlace(other) ? {} : { retryCount: other.retryCount + 1 });
    }
  }
  execution.tasks.reindex();
  await announce(execution, "RETRIED");
}

/** Schema 0121 has noted the failure workflow only in the output. */
async function recallFollower({ memo, tasks }: Execution): Promise<void> {
  if (memo.status === undefined || memo.status === "COMPLETED" || memo.follower !== undefined)
    return;
  const id = (await tasks.ownOutput({ number: EARLIER_OUTPUT }))[FAILURE_WORKFLOW];
  if (typeof id === "string" && isUuid(id)) memo.follower = { id, atMs: memo.endMs ?? 0 };
}

async function followChild(execution: Execution, task: Task): Promise<void> {
  const end = await execution.host.continueRun(execution.placeOf(task), task.child?.id ?? "");
  if (end !== undefined) childEnded(execution, task, end);
}

/** Runs a task again, and all that follows from it. Parallel branches keep what they have done, and a SUB_WORKFLOW runs alone. */
export async function rerun(
  execution: Execution,
  task: Task,
  input: Payload | undefined,
): Promise<void> {
  const { tasks, memo } = execution;
  if (task.path.length === 0) throw new RefusedChange("A task that was skipped cannot be rerun.");
  // These are made anew from their definitions, so the old branches would run again.
  const choosesBranches = isSwitch(task.type) || task.type === "FORK_JOIN_DYNAMIC";
  if (choosesBranches && Object.keys(input ?? {}).length > 0) {
    throw new RefusedChange(
      `Cannot rerun ${task.reference} with a new task input: a ${task.type} takes its input from its definition. ` +
        "To choose other branches, rerun with a new workflowInput, or from the task whose output it reads.",
    );
  }
  cancelTasks(execution);
  await reopen(execution);
  forgetFailures(execution);
  memo.follower = undefined;
  const isAlone = task.type === "SUB_WORKFLOW";
  const isRemade = isFork(task.type) || isSwitch(task.type);
  const follows = (other: Task): boolean =>
    other.seq > task.seq &&
    other.path.length > 0 &&
    (isAlone
      ? keyOf(other.path) === keyOf(task.path)
      : orderOf(other.path, task.path) !== "parallel");
  remove(
    execution,
    [...tasks.all].filter((other) => follows(other) || (isRemade && other === task)),
  );
  for (const other of isAlone ? [] : tasks.all) {
    const isLoop = other.type === "DO_WHILE" && isInside(task.path, other.path);
    if (isLoop) await rewind(execution, other, Number(task.path[other.path.length]));
    const isJoin = other.type === "JOIN" && isInside(task.path, beside(other.path, -1));
    if (isLoop || isJoin) resume(execution, other, { endMs: undefined });
  }
  await refuseDoubts(execution, failedTasks(execution), task);
  for (const other of failedTasks(execution))
    if (other !== task)
      resume(execution, other, { startMs: execution.host.nowMs, endMs: undefined });
  if (isRemade) memo.due.push(task.path);
  else {
    const fresh = {
      isRetried: false,
      iteration: undefined,
      startMs: undefined,
      endMs: undefined,
      scheduledMs: execution.host.nowMs,
    };
    resume(execution, task, { ...fresh, reason: isAlone ? undefined : task.reason });
    execution.change(
      task,
      {},
      { output: {}, ...(input && task.type !== "SUB_WORKFLOW" && { input }) },
    );
  }
  tasks.reindex();
  await announce(execution, "RETRIED");
}

async function rewind(execution: Execution, loop: Task, iteration: number): Promise<void> {
  if (loop.iteration === iteration) return;
  const items = await itemsOf(execution, loop, await execution.definitionOf(loop));
  const item = items && { loopIndex: iteration - 1, loopItem: items[iteration - 1] };
  execution.change(loop, { iteration }, { output: { iteration, ...item } });
}

/** Begins anew. The variables stay, as in Conductor. */
export async function restart(execution: Execution, event: "RESTARTED" | "RERAN"): Promise<void> {
  const { tasks, memo, host } = execution;
  cancelTasks(execution);
  if (event === "RERAN") {
    await reopen(execution);
    forgetFailures(execution);
  } else {
    Object.assign(memo, {
      status: undefined,
      reason: undefined,
      retriedMs: undefined,
      endMs: undefined,
    });
    host.journal.remove(EARLIER_OUTPUT);
  }
  remove(execution, [...tasks.all]);
  Object.assign(memo, { due: [[0]], mocked: undefined, follower: undefined });
  await announce(execution, event);
}

function failedTasks({ tasks }: Execution): readonly Task[] {
  return [...tasks.all].filter((task) => hasFailed(task) && task.isRetried !== true);
}

/** They have no attempts: they only watch other tasks. */
function isKeptInPlace({ type }: Task): boolean {
  return type === "JOIN" || type === "DO_WHILE" || type === "EXCLUSIVE_JOIN";
}

/** Makes a task that has ended wait for its work again, under the same id. */
function resume(execution: Execution, task: Task, changes: Partial<Task>): void {
  const isWatching = isKeptInPlace(task);
  execution.change(
    task,
    {
      ...{ status: isWatching ? "IN_PROGRESS" : "SCHEDULED", reason: undefined, isExecuted: false },
      ...{
        hasWork: false,
        isFatal: undefined,
        jobId: undefined,
        isCalled: false,
        child: undefined,
        members: undefined,
      },
      ...(!isWatching && {
        startMs: undefined,
        endMs: undefined,
        notBeforeMs: undefined,
        scheduledMs: execution.host.nowMs,
      }),
      ...changes,
    },
    task.type === "JOIN" ? { output: {} } : {},
  );
}

/** Lets an execution that has ended run again. It shows its last output until its next end. */
export async function reopen(execution: Execution): Promise<void> {
  const { memo } = execution;
  const hadCompleted = memo.status === "COMPLETED";
  Object.assign(memo, { status: undefined, reason: undefined });
  // `finish` has already kept the output of every end other than COMPLETED.
  const output = hadCompleted ? await outputOf(execution) : undefined;
  if (typeof output === "object") keepOutput(execution, output);
}

function forgetFailures({ memo }: Execution): void {
  Object.assign(memo, { failedReferences: undefined, failedNames: undefined });
}

function remove(execution: Execution, tasks: readonly Task[]): void {
  execution.tasks.remove(tasks);
  for (const task of tasks) if (task.fork === undefined) markStep(execution, task);
}

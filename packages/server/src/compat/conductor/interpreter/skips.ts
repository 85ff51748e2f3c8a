/** Skips of tasks. All functions throw RefusedChange. */
import { RefusedChange } from "../../../workflows/runs/domain/decision.ts";
import { allTasks, typeOf } from "../domain/definition.ts";
import type { Execution } from "./execution.ts";
import { reopen, retry } from "./repairs.ts";
import { keyOf } from "./task-list.ts";
import { hasEnded, hasFailed, isInside, iterationOf, type Task } from "./task.ts";

type Payloads = Readonly<Record<"input" | "output", object>>;

/** Leaves out a task that has not been scheduled yet, or one in a loop from now on. */
export function skipAhead(execution: Execution, reference: string, payloads: Payloads): void {
  const { tasks, memo, host, priority } = execution;
  const definition = allTasks(tasks.workflow.tasks).find(
    (one) => one.taskReferenceName === reference,
  );
  if (definition === undefined)
    throw new RefusedChange(`The task referenced by ${reference} does not exist in the workflow.`);
  const earlier = tasks.named(reference);
  if (earlier !== undefined && iterationOf(earlier.path) === 0) {
    throw new RefusedChange(
      `The task referenced ${reference} has already been processed, cannot be skipped`,
    );
  }
  if (earlier !== undefined && !hasEnded(earlier))
    skipScheduled(execution, earlier, payloads.output);
  memo.count += 1;
  const names = { reference, type: typeOf(definition), name: definition.name ?? reference };
  const ended = { status: "SKIPPED", isExecuted: true, scheduledMs: 0, endMs: host.nowMs } as const;
  execution.add(
    { number: memo.count, seq: 0, path: [], retryCount: 0, priority, ...names, ...ended },
    { input: JSON.stringify(payloads.input), output: JSON.stringify(payloads.output) },
  );
  tasks.reindex();
}

/** Baton's own skip: also of a task that runs or has failed. The others that have failed are retried. */
export async function skip(execution: Execution, reference: string): Promise<void> {
  const task = execution.tasks.named(reference);
  const hadEnded = execution.memo.status !== undefined;
  if (task !== undefined) skipScheduled(execution, task, {});
  if (hadEnded && task !== undefined) await reopen(execution);
  if (hadEnded) await retry(execution);
  if (task === undefined) skipAhead(execution, reference, { input: {}, output: {} });
}

/** The tasks inside of a loop are skipped with it. */
function skipScheduled(execution: Execution, task: Task, output: object): void {
  const { tasks, memo, host } = execution;
  if (hasEnded(task) && !hasFailed(task))
    throw new RefusedChange(`The task ${task.reference} has ended.`);
  for (const inner of [...tasks.all].filter(({ path }) => isInside(path, task.path))) {
    if (!hasEnded(inner) || (hasFailed(inner) && !inner.isRetried))
      execution.stop(inner, { status: "SKIPPED" });
    execution.change(inner, { isExecuted: true });
  }
  for (const [key, { jobId }] of Object.entries(memo.scripts)) {
    if (!key.startsWith(keyOf(task.path).slice(0, -1) + ",") && key !== keyOf(task.path)) continue;
    host.cancelJob(jobId);
    delete memo.scripts[key];
  }
  execution.stop(task, { status: "SKIPPED", output });
  execution.change(task, { isExecuted: false });
}

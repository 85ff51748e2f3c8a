/** Checks the inputs and outputs of tasks and executions against the schemas of their definitions. */
import { enforcedSchema, type Enforcing, type Side } from "../domain/enforced-schema.ts";
import type { Execution } from "./execution.ts";
import { jobInput } from "./secrets.ts";
import { isOperator, type Task } from "./task.ts";

/** Ends a task whose input does not fit, before it has any work. A retry would have the same input. @returns whether it has ended */
export async function refuseInput(execution: Execution, task: Task): Promise<boolean> {
  const reason = await taskProblem(execution, task, "input");
  if (reason !== undefined) execution.end(task, { status: "FAILED_WITH_TERMINAL_ERROR", reason });
  return reason !== undefined;
}

/** Fails the tasks that have just completed with an output that does not fit. It must run before anything acts on their ends. */
export async function refuseOutputs(execution: Execution): Promise<void> {
  for (const task of execution.completed.splice(0)) {
    const isCurrent = task.status === "COMPLETED" && execution.tasks.all.has(task);
    const reason = isCurrent ? await taskProblem(execution, task, "output") : undefined;
    if (reason === undefined) continue;
    // The job has had its effect. If it must run at most once, a retry of the execution must not repeat it.
    if (task.isInDoubt === false) task.isInDoubt = true;
    execution.end(task, { status: "FAILED_WITH_TERMINAL_ERROR", reason });
  }
}

async function taskProblem(
  execution: Execution,
  task: Task,
  side: Side,
): Promise<string | undefined> {
  if (isOperator(task.type) && task.type !== "SET_VARIABLE") return undefined;
  const definition = await execution.schemasOf(task);
  return (
    definition && schemaProblem(execution, definition, side, () => execution.tasks[side](task))
  );
}

/** @returns why a value is refused; undefined if it fits, or if the definition enforces no schema for it */
export async function schemaProblem(
  execution: Execution,
  definition: Enforcing,
  side: Side,
  read: () => unknown,
): Promise<string | undefined> {
  const { host, memo } = execution;
  if (memo.rules === undefined) return undefined;
  const schema = await enforcedSchema(definition, side, (...key) => host.schema(...key));
  if (schema?.kind !== "schema") return schema?.problem;
  // In a job's form, the check recognises references to secrets, and does not judge them as if they were the values.
  const verdict = await host.check(schema.data, jobInput(execution, await read()));
  switch (verdict.kind) {
    case "fits":
      return undefined;
    case "unfit": {
      const { field, message } = verdict;
      const fault = message.replace(field, () => field.replace("input", side));
      return `Schema ${schema.title} validation failed ${fault}`;
    }
    case "unusable":
      return `Schema ${schema.title} cannot be used: ${verdict.reason}`;
    case "slow":
    case "call_slow":
    case "too_large":
      return `Checking the ${side} against the schema ${schema.title} took too long. Simplify the schema's patterns.`;
  }
}

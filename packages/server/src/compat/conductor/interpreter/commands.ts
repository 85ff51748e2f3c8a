/** What Conductor's API asks of an execution beyond Baton's own repairs. */
import { readJson } from "../../../base/json/exact-json.ts";
import { RefusedChange, UnchangedRun } from "../../../workflows/runs/domain/decision.ts";
import type { Execution } from "./execution.ts";
import { finish } from "./finish.ts";
import { expectChild, reopen, rerun, restart } from "./repairs.ts";
import { schemaProblem } from "./schemas.ts";
import { skipAhead } from "./skips.ts";
import type { Payload } from "./task-list.ts";
import { hasEnded, type Status, type Task } from "./task.ts";

/** What replaces the execution's own. */
interface Start {
  /** JSON text. */
  readonly input: string | undefined;
  readonly correlationId: string | undefined;
}

export type Command =
  | {
      readonly kind: "update";
      readonly taskId: string;
      readonly status: Status;
      readonly output: Payload;
      readonly reason: string | undefined;
      readonly workerId: string | undefined;
      readonly callbackSeconds: number;
      /** To what the task has so far. */
      readonly isAdded: boolean;
    }
  | {
      readonly kind: "skip";
      readonly reference: string;
      readonly input: Payload;
      readonly output: Payload;
    }
  /** Of an execution that has failed. */
  | { readonly kind: "terminate"; readonly reason: string | undefined }
  /** Without a task, from the start. */
  | ({
      readonly kind: "rerun";
      readonly taskId: string | undefined;
      readonly taskInput: Payload | undefined;
    } & Start)
  /** The child of the task is rerun next, in the same transaction. */
  | ({ readonly kind: "follow"; readonly taskId: string } & Start);

export function isCommand(command: object): command is Command {
  return "kind" in command;
}

/** @throws RefusedChange, UnchangedRun */
export async function carryOut(execution: Execution, command: Command): Promise<void> {
  const { host, memo } = execution;
  switch (command.kind) {
    case "update": {
      const task = taskOf(execution, command.taskId);
      if (hasEnded(task) || memo.status !== undefined) throw new UnchangedRun();
      const earlier: Partial<Task> = command.isAdded ? task : {};
      const {
        status,
        callbackSeconds,
        reason = earlier.reason,
        workerId = earlier.workerId,
      } = command;
      const output = {
        ...(command.isAdded && (await execution.tasks.ownOutput(task))),
        ...command.output,
      };
      execution.change(task, { reason, workerId, callbackSeconds }, { output });
      if (status !== "IN_PROGRESS") endFromOutside(execution, task, { status, reason });
      return;
    }
    case "terminate":
      if (memo.status === "COMPLETED" || memo.status === "TERMINATED") throw new UnchangedRun();
      return finish(execution, { status: "TERMINATED", reason: command.reason });
    case "skip":
      if (host.run.isPaused || memo.status !== undefined)
        throw new RefusedChange(`The workflow ${host.run.id} is not running.`);
      return skipAhead(execution, command.reference, command);
    case "rerun":
      if (memo.status === undefined)
        throw new RefusedChange(`Workflow ${host.run.id} has not ended.`);
      await reopen(execution);
      await replaceStart(execution, command);
      if (command.taskId === undefined) return restart(execution, "RERAN");
      return rerun(execution, taskOf(execution, command.taskId), command.taskInput);
    case "follow":
      await reopen(execution);
      await replaceStart(execution, command);
      return expectChild(execution, taskOf(execution, command.taskId));
  }
}

/** The call of a task with `asyncComplete` is not stopped: it may be what has ended the task. */
export function endFromOutside(
  execution: Execution,
  task: Task,
  end: Parameters<Execution["end"]>[1],
): void {
  if (task.type === "EVENT" || task.type === "HTTP") execution.end(task, end);
  else execution.stop(task, end);
}

/** @throws RefusedChange */
async function replaceStart(execution: Execution, { input, correlationId }: Start): Promise<void> {
  const { host, tasks } = execution;
  const problem =
    input && (await schemaProblem(execution, tasks.workflow, "input", () => readJson(input)));
  if (problem) throw new RefusedChange(`Cannot rerun with this workflowInput. ${problem}`);
  if (input !== undefined || correlationId !== undefined)
    await host.replaceStart({ input, correlationId });
}

function taskOf(execution: Execution, taskId: string): Task {
  const task = execution.tasks.numbered(Number(/\d+$/.exec(taskId)?.[0]));
  if (task !== undefined && execution.idOf(task) === taskId) return task;
  throw new RefusedChange(`Task not found for taskId: ${taskId}`);
}

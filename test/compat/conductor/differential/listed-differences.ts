/** Bugs and races of Conductor that end a comparison. listed-values.ts has the other differences. */
import { isDeepStrictEqual } from "node:util";

import { fieldsOf, listOf, textOf } from "./json.ts";
import type { Outline, Position } from "./outline.ts";
import type { Action } from "./scenario.ts";
import {
  childOf,
  entryOf,
  executionsOf,
  hasFailed,
  isOpen,
  membersOf,
  taskOf,
  tasksOf,
  type State,
  type TaskEntry,
} from "./state.ts";

/** An action, and Conductor's states around it. */
export interface Move {
  readonly outline: Outline;
  readonly action: Action;
  readonly before: State;
  readonly after: State;
}

/** A scenario is compared up to the action to which one applies. */
const BUGS: Readonly<Record<string, (move: Move) => boolean>> = {
  "a rerun from a task in a fork drops the parallel branches that were scheduled later": (move) => {
    const from = rerunTask(move);
    if (from === undefined || from.type === "SUB_WORKFLOW") return false;
    // In a dynamic fork, the JOIN is dropped too and never comes back.
    if (!move.outline.positions.has(from.reference)) return true;
    const tasks = tasksOf(move.before, from.execution);
    const later = tasks.slice(tasks.findIndex(({ key }) => key === from.key) + 1);
    return containersOf(move, from, "FORK_JOIN").some((fork) =>
      later.some((task) =>
        containersOf(move, task, "FORK_JOIN").some(
          (other) => other.reference === fork.reference && other.branch !== fork.branch,
        ),
      ),
    );
  },

  "after a rerun inside a JOIN or DO_WHILE that had completed, it is not evaluated again": (
    move,
  ) => {
    const from = rerunTask(move);
    if (from === undefined) return false;
    const around = new Set([
      ...containersOf(move, from, "FORK_JOIN").map(({ next }) => next),
      ...containersOf(move, from, "DO_WHILE").map(({ reference }) => reference),
    ]);
    return tasksOf(move.before, from.execution).some(
      (task) => around.has(task.reference) && task.status.startsWith("COMPLETED"),
    );
  },

  "skipping the first task of a branch or case, or a task in a loop, stops the workflow": (
    move,
  ) => {
    const { outline, action, before } = move;
    if (action.kind !== "skip" || entryOf(before, action.execution).status !== "RUNNING") {
      return false;
    }
    const { within = [], isFirst = false } = outline.positions.get(action.reference) ?? {};
    if (within.some(({ type }) => type === "DO_WHILE")) return true;
    return isFirst && within.length > 0 && !(`${action.execution}:${action.reference}` in before);
  },

  "before Conductor 4, a JOIN that names a switch ignores the tasks of its case": (move) =>
    tasksOf(move.after).some((join) => {
      if (join.type !== "JOIN" || !join.status.startsWith("COMPLETED")) return false;
      const named = listOf(fieldsOf(join.fields["inputData"])["joinOn"]);
      const isInCase = (task: TaskEntry): boolean =>
        ["SWITCH", "DECISION"]
          .flatMap((type) => containersOf(move, task, type))
          .some(({ reference }) => named.includes(reference));
      return tasksOf(move.after, join.execution).some(
        (task) => isInCase(task) && task.status !== "COMPLETED" && task.fields["retried"] !== true,
      );
    }),

  "a rerun gives a worker an input that the task's schema has refused": (move) => {
    const { reasonForIncompletion: reason, pollCount } = rerunTask(move)?.fields ?? {};
    return textOf(reason).startsWith("Schema ") && pollCount === 0;
  },

  "a JOIN on a skipped task throws at each evaluation": ({ outline, action, before }) =>
    action.kind === "skip" &&
    entryOf(before, action.execution).status === "RUNNING" &&
    !tasksOf(before, action.execution).some(({ reference }) => reference === action.reference) &&
    [...outline.positions.values()].some(
      ({ task }) => task["type"] === "JOIN" && listOf(task["joinOn"]).includes(action.reference),
    ),

  "a JOIN or WAIT that a rerun schedules again stays SCHEDULED": (move) =>
    rerunTask(move)?.type === "JOIN" ||
    (move.action.kind === "rerun" &&
      tasksOf(move.after).some(({ type, status }) => type === "WAIT" && status === "SCHEDULED")),

  "a rerun from a switch leaves out its case, and one from a fork never ends": (move) =>
    ["SWITCH", "DECISION", "FORK_JOIN"].includes(rerunTask(move)?.type ?? ""),

  "an optional last task stays failed in a workflow that has completed, and can be retried": ({
    action,
    before,
  }) =>
    isRecovery(action) &&
    tasksOf(before).some(
      (task) =>
        hasFailed(task) &&
        task.fields["retried"] !== true &&
        entryOf(before, task.execution).status === "COMPLETED",
    ),

  "recovery also runs attempts again that later ones have replaced": (move) =>
    tasksOf(move.after).some(
      (task) =>
        task.key !== rerunTask(move)?.key &&
        move.before[task.key]?.["retried"] === true &&
        (isOpen(task) ||
          task.fields["retried"] !== true ||
          task.status !== move.before[task.key]?.["status"]),
    ),

  "a rerun from a skipped task schedules it without its definition": (move) =>
    rerunTask(move)?.status === "SKIPPED",

  "a child that fails within its own recovery reopens its parent, which later fails without the reason":
    ({ action, after }) =>
      "execution" in action &&
      tasksOf(after).some(
        (task) =>
          task.type === "SUB_WORKFLOW" &&
          ["FAILED", "TIMED_OUT"].includes(task.status) &&
          !("reasonForIncompletion" in task.fields),
      ),

  "a parent completes although its child, which was run again, has failed or still runs": ({
    after,
  }) =>
    tasksOf(after).some(
      (task) =>
        task.type === "SUB_WORKFLOW" &&
        (isOpen(task) ||
          (hasFailed(task) &&
            task.fields["executed"] === true &&
            task.fields["retried"] !== true)) &&
        entryOf(after, task.execution).status === "COMPLETED",
    ),

  "a JOIN waits for ever for a task that never runs": ({ action, after }) =>
    action.kind !== "start" &&
    tasksOf(after).some((join) => {
      if (!join.type.endsWith("JOIN") || !isOpen(join)) return false;
      const tasks = tasksOf(after, join.execution);
      const isAbsent = (member: unknown): boolean =>
        !tasks.some(({ reference }) => reference === textOf(member));
      return (
        entryOf(after, join.execution).status === "RUNNING" &&
        tasks.filter(isOpen).every(({ type }) => type.endsWith("JOIN") || type === "DO_WHILE") &&
        listOf(fieldsOf(join.fields["inputData"])["joinOn"]).some(isAbsent)
      );
    }),

  "a DO_WHILE in a DO_WHILE mixes up the iterations of both": (move) =>
    tasksOf(move.after).some(
      (task) => task.type === "DO_WHILE" && containersOf(move, task, "DO_WHILE").length > 0,
    ),
};

/**
 * Bugs of Conductor that show only sometimes. The comparison goes on while the states are equal, and ends at a difference to which
 * one applies.
 */
const OCCASIONAL_BUGS: Readonly<Record<string, (move: Move) => boolean>> = {
  "a JOIN fails with a task that is being retried, or whose paused workflow has not decided about it":
    ({ action, before, after }) =>
      tasksOf(after).some(
        (join) =>
          join.type === "JOIN" &&
          !isOpen(join) &&
          (entryOf(after, join.execution).status === "PAUSED"
            ? membersOf(after, join).some((member) => member && hasFailed(member))
            : isRecovery(action) &&
              hasFailed(join) &&
              entryOf(before, join.key).status === "CANCELED" &&
              (join.status === "FAILED" || endsByItself(after, join))),
      ),

  "a rerun takes the first child of a SUB_WORKFLOW again, unless that has failed, and runs nothing":
    (move) =>
      move.action.kind === "rerun" &&
      tasksOf(move.after).some(
        (task) =>
          task.type === "SUB_WORKFLOW" &&
          (task.key === rerunTask(move)?.key || hasFailed(entryOf(move.before, task.key))) &&
          childOf(task) in move.before &&
          !hasFailed(entryOf(move.before, childOf(task))),
      ),

  "recovery is accepted, but a parent that fails again at once terminates the child wherever it has got to":
    ({ action, before, after }) =>
      isRecovery(action) &&
      executionsOf(after).some(
        ({ key, fields }) =>
          textOf(fields["reasonForIncompletion"]).startsWith(
            "Parent workflow has been terminated",
          ) &&
          (("execution" in action && action.execution === key) ||
            !isDeepStrictEqual(tasksOf(before, key), tasksOf(after, key)) ||
            ("task" in action && action.task?.startsWith(`${key}:`))),
      ),

  "a child that its parent no longer waits for overwrites the task that has ended": ({
    outline,
    action,
    before,
    after,
  }) =>
    tasksOf(after).some((task) => {
      const was = entryOf(before, task.key);
      const child = childOf(task);
      return (
        task.type === "SUB_WORKFLOW" &&
        task.key in before &&
        (!isRecovery(action) || outline.positions.get(task.reference)?.task["optional"] === true) &&
        !isOpen(was) &&
        !isOpen(task) &&
        entryOf(before, child).status !== entryOf(after, child).status
      );
    }),

  "a child that a rerun has replaced reopens the parent": ({ action, before }) =>
    isRecovery(action) &&
    "execution" in action &&
    executionsOf(before).some(
      ({ key, fields }) =>
        `${action.execution}/`.startsWith(`${key}/`) &&
        "parentWorkflowId" in fields &&
        !tasksOf(before).some((task) => childOf(task) === key),
    ),

  "a SUB_WORKFLOW keeps members of its child's earlier output": ({ after }) =>
    tasksOf(after).some((task) => {
      const child = entryOf(after, childOf(task));
      const isStale = (name: string): boolean =>
        name !== "subWorkflowId" && !(name in fieldsOf(child.fields["output"]));
      return (
        task.type === "SUB_WORKFLOW" &&
        Object.keys(fieldsOf(task.fields["outputData"])).some(isStale)
      );
    }),

  "a parent goes on although its child, which was run again, has failed": ({ outline, after }) =>
    tasksOf(after).some(
      (task) =>
        task.type === "SUB_WORKFLOW" &&
        hasFailed(task) &&
        task.fields["executed"] === true &&
        task.fields["retried"] !== true &&
        outline.positions.get(task.reference)?.task["permissive"] !== true &&
        isOpen(entryOf(after, task.execution)),
    ),

  "recovery in a child schedules a task of the parent twice": ({ after }) =>
    executionsOf(after).some(({ key }) => {
      const names = tasksOf(after, key)
        .filter(isOpen)
        .map(({ fields }) => fields["referenceTaskName"]);
      return new Set(names).size < names.length;
    }),

  "a parent that fails again after the recovery of a child starts its failure workflow again": ({
    action,
    before,
    after,
  }) =>
    isRecovery(action) &&
    "execution" in action &&
    (("task" in action && action.task) || action.execution).includes("/") &&
    executionsOf(after).some(({ key }) => key.includes("failure~") && !(key in before)),

  "a parent that fails again within a rerun starts its failure workflow twice": ({ action }) =>
    action.kind === "poll" && action.task.includes("failure~"),

  "a child that fails again within its own recovery makes its parent fail a second time": ({
    action,
    before,
    after,
  }) =>
    isRecovery(action) &&
    tasksOf(after).some(
      (task) =>
        task.type === "SUB_WORKFLOW" &&
        "execution" in action &&
        `${"task" in action ? action.task : action.execution}:`
          .replaceAll(":", "/")
          .startsWith(`${childOf(task)}/`) &&
        [before, after].every(
          (state) =>
            hasFailed(entryOf(state, task.key)) && hasFailed(entryOf(state, childOf(task))),
        ),
    ),

  "a HUMAN task that goes on with its parent stays SCHEDULED": ({ after }) =>
    tasksOf(after).some(({ type, status }) => type === "HUMAN" && status === "SCHEDULED"),

  "a retry overwrites the input of the attempt that it replaces, which a rerun then uses": (move) =>
    rerunTask(move)?.fields["retried"] === true &&
    rerunTask(move)?.fields["executed"] === true &&
    !isOpen(entryOf(move.after, rerunTask(move)?.execution ?? "")),

  "resumeSubworkflowTasks goes by the first attempt that has failed, also if a later one has replaced it":
    ({ action, before }) =>
      action.kind === "retry" &&
      action.resumesChildren &&
      executionsOf(before).some(
        ({ key }) =>
          `${key}/`.startsWith(`${action.execution}/`) &&
          tasksOf(before, key).find((task) => hasFailed(task) && task.type !== "DO_WHILE")?.fields[
            "retried"
          ] === true &&
          tasksOf(before, key).some(({ type }) => type === "SUB_WORKFLOW"),
      ),

  "a DO_WHILE fails with an optional script": (move) =>
    tasksOf(move.after).some(
      (task) =>
        hasFailed(task) &&
        move.outline.positions.get(task.reference)?.task["optional"] === true &&
        containersOf(move, task, "DO_WHILE").some(
          ({ reference }) =>
            entryOf(move.after, `${task.execution}:${reference}`).status === "FAILED",
        ),
    ),

  "keepLastN leaves the branches of dynamic forks behind": ({ outline, after }) =>
    tasksOf(after).some(
      ({ reference, execution, fields }) =>
        !outline.positions.has(reference) &&
        !tasksOf(after, execution).some(
          (fork) =>
            fork.type === "FORK_JOIN_DYNAMIC" && fork.fields["iteration"] === fields["iteration"],
        ),
    ),

  "recovery in a child resumes a parent that is paused": ({ action, before, after }) =>
    isRecovery(action) &&
    executionsOf(before).some(
      ({ key, status }) => status === "PAUSED" && entryOf(after, key).status === "RUNNING",
    ),
};

/** @returns the reason, if Conductor has a bug in this move */
export function listedBug(move: Move): string | undefined {
  return Object.entries(BUGS).find(([, applies]) => applies(move))?.[0];
}

/** @returns the reason, if a bug of Conductor explains a difference after this move */
export function occasionalBug(move: Move): string | undefined {
  return Object.entries(OCCASIONAL_BUGS).find(([, applies]) => applies(move))?.[0];
}

export function isRecovery({ kind }: Action): boolean {
  return kind === "retry" || kind === "rerun" || kind === "restart";
}

/** A JOIN that sees a cancelled task terminates its workflow, and is cancelled with it. */
function endsByItself(state: State, { execution, fields }: TaskEntry): boolean {
  const reason = textOf(entryOf(state, execution).fields["reasonForIncompletion"]);
  return reason.includes(`${textOf(fields["taskId"])} failed with status`);
}

/** The task that a rerun starts from, unless the rerun is refused because the execution has not ended. */
function rerunTask({ action, before }: Move): TaskEntry | undefined {
  if (action.kind !== "rerun" || action.task === undefined) return undefined;
  return isOpen(entryOf(before, action.execution)) ? undefined : taskOf(before, action.task);
}

function containersOf({ outline }: Move, task: TaskEntry, type: string): Position["within"] {
  return outline.positions.get(task.reference)?.within.filter((one) => one.type === type) ?? [];
}

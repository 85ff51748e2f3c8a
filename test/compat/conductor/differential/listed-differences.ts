/** Where Baton differs from Conductor on purpose. */
import { fieldsOf, listOf, textOf, type Fields } from "./json.ts";
import type { Outline, Position } from "./outline.ts";
import type { Action } from "./scenario.ts";
import {
  entryOf,
  hasFailed,
  isOpen,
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

/** A value that is not equal. */
export interface Mismatch {
  /** Such as `["main:simple2", "outputData", "v"]` or `["answer", "status"]`. */
  readonly path: readonly string[];
  readonly conductor: unknown;
  readonly baton: unknown;
}

/** Bugs of Conductor. A scenario is compared up to the action to which one applies. */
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
    ["retry", "rerun", "restart"].includes(action.kind) &&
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
      if (join.type !== "JOIN" || !isOpen(join)) return false;
      const tasks = tasksOf(after, join.execution);
      const isAbsent = (member: unknown): boolean =>
        !tasks.some(({ reference }) => reference === textOf(member));
      return (
        entryOf(after, join.execution).status === "RUNNING" &&
        tasks.filter(isOpen).every(({ type }) => type === "JOIN" || type === "DO_WHILE") &&
        listOf(fieldsOf(join.fields["inputData"])["joinOn"]).some(isAbsent)
      );
    }),

  "a DO_WHILE in a DO_WHILE mixes up the iterations of both": (move) =>
    tasksOf(move.after).some(
      (task) => task.type === "DO_WHILE" && containersOf(move, task, "DO_WHILE").length > 0,
    ),
};

/** What Conductor has at a mismatch. */
interface Situation {
  readonly state: State;
  /** The task or execution that differs. */
  readonly task: Fields;
  readonly wasRerun: boolean;
}

/** Values that may differ. The comparison goes on after them. */
const VALUES: Readonly<Record<string, (mismatch: Mismatch, situation: Situation) => boolean>> = {
  "an optional task that has failed is COMPLETED_WITH_ERRORS, also as the last one": ({
    path,
    conductor,
    baton,
  }) =>
    path.at(-1) === "status" &&
    baton === "COMPLETED_WITH_ERRORS" &&
    /FAILED|TIMED_OUT|CANCELED/.test(textOf(conductor)),

  "after a rerun, tasks have the execution's correlationId, and a task starts without the worker and the times of its last run":
    ({ path }, { wasRerun }) =>
      wasRerun &&
      ["correlationId", "workerId", "pollCount", "startTime", "lastRetriedTime"].includes(
        path.at(-1) ?? "",
      ),

  "a SUB_WORKFLOW whose child runs again has no endTime": ({ path, baton }, { task }) =>
    task["taskType"] === "SUB_WORKFLOW" &&
    task["status"] === "IN_PROGRESS" &&
    path[1] === "endTime" &&
    baton === 0,

  "failureTaskId names the task of this failure, and not that of the first one": (
    { path },
    { state },
  ) =>
    path.at(-1) === "failureTaskId" && Object.keys(state).some((key) => key.includes("failure~")),

  "a DO_WHILE that is rerun is IN_PROGRESS": ({ conductor, baton }, { task }) =>
    task["workflowTask"] === "DO_WHILE" && conductor === "SCHEDULED" && baton === "IN_PROGRESS",

  "a task that has ended has no callbackAfterSeconds, and one that has completed no reason": (
    { path, baton },
    { task },
  ) =>
    (path[1] === "callbackAfterSeconds" && baton === 0 && task["endTime"] === 1) ||
    (path[1] === "reasonForIncompletion" && baton === undefined && task["status"] === "COMPLETED"),

  "a JOIN has the present outputs of its tasks, and not what they gave while it looked": (
    { path },
    { state },
  ) =>
    tasksOf(state).some(
      ({ fields, status }) =>
        path.slice(2).includes(textOf(fields["referenceTaskName"])) &&
        path.some((name) => name.startsWith("output")) &&
        (status !== "COMPLETED" ||
          fields["taskType"] === "TERMINATE" ||
          Object.keys(fieldsOf(fields["outputData"])).length === 0),
    ),

  "a skipped task names its workflow and its definition": ({ path }, { task }) =>
    task["status"] === "SKIPPED" &&
    ["workflowType", "workflowTask", "taskDefName"].includes(path[1] ?? ""),

  "an attempt keeps its input when it is retried by hand": ({ path }, { task }) =>
    path[1] === "inputData" && task["retried"] === true && task["executed"] === true,

  "the input of a SUB_WORKFLOW stays without its child's inputTemplate": ({
    path,
    conductor,
    baton,
  }) => path.includes("workflowInput") && conductor === "of template" && baton === undefined,

  "CPEWF_TASK_ID is filled in for every type of task": ({ conductor, baton }) =>
    JSON.stringify(conductor ?? null).includes("${CPEWF_TASK_ID}") &&
    JSON.stringify(conductor).replaceAll(/\$\{CPEWF_TASK_ID\}|<[^>]+>/g, "") ===
      JSON.stringify(baton ?? null).replaceAll(/\$\{CPEWF_TASK_ID\}|<[^>]+>/g, ""),

  "the inputs of a dynamic fork are data, in which no reference is filled in": ({
    conductor,
    baton,
  }) =>
    (conductor === null || conductor === "${escaped}") && /^\$+\{escaped\}$/.test(textOf(baton)),

  "a mistake of the client is answered with 4xx, where Conductor answers 500": (mismatch) =>
    mismatch.path.join(".") === "answer.status" &&
    mismatch.conductor === 500 &&
    [400, 404, 409].includes(Number(mismatch.baton)),

  "a Conductor without an index keeps no logs": ({ path, conductor }) =>
    (path.join(".") === "answer.readStatus" && conductor === 204) ||
    (path.join(".") === "answer.logs" && listOf(conductor).length === 0),

  "an object in a string is JSON, and not the text of a Java map": ({ conductor, baton }) => {
    const bare = (text: unknown): string => textOf(text).replace(/[" ]/g, "").replaceAll("=", ":");
    return /\{\w+=/.test(textOf(conductor)) && bare(conductor) === bare(baton);
  },
};

const SCRIPT_ERRORS = "the errors of scripts and HTTP calls have other words";
const SCRIPTS = new Set(["INLINE", "LAMBDA", "JSON_JQ_TRANSFORM", "HTTP"]);

/** @returns the reason, if Conductor has a bug in this move */
export function listedBug(move: Move): string | undefined {
  return Object.entries(BUGS).find(([, applies]) => applies(move))?.[0];
}

/**
 * @param errors of the scripts so far, on both servers
 * @returns the reason, if the values may differ
 */
export function listedValue(
  mismatch: Mismatch,
  errors: ReadonlySet<string>,
  { state, wasRerun }: Omit<Situation, "task">,
): string | undefined {
  // An error is repeated in outputs, and within the reasons of workflows and of their parents.
  const masked = (text: string): string =>
    [...errors]
      .sort((one, other) => other.length - one.length)
      .reduce((rest, error) => rest.replaceAll(error, "<error>"), text);
  const { conductor, baton } = mismatch;
  if (typeof conductor === "string" && typeof baton === "string") {
    if (masked(conductor) === masked(baton)) return SCRIPT_ERRORS;
  }
  return Object.entries(VALUES).find(([, applies]) =>
    applies(mismatch, { state, wasRerun, task: state[mismatch.path[0] ?? ""] ?? {} }),
  )?.[0];
}

/** The texts with which scripts have failed. */
export function scriptErrors(state: State): readonly string[] {
  return tasksOf(state)
    .filter(({ type }) => SCRIPTS.has(type))
    .flatMap(({ fields }) => [
      textOf(fields["reasonForIncompletion"]),
      ...["error", "response"]
        .map((name) => fieldsOf(fields["outputData"])[name])
        .filter((text) => typeof text === "string"),
    ])
    .filter((text) => text !== "");
}

/** The task that a rerun starts from, unless the rerun is refused because the execution has not ended. */
function rerunTask({ action, before }: Move): TaskEntry | undefined {
  if (action.kind !== "rerun" || action.task === undefined) return undefined;
  return isOpen(entryOf(before, action.execution)) ? undefined : taskOf(before, action.task);
}

function containersOf({ outline }: Move, task: TaskEntry, type: string): Position["within"] {
  return outline.positions.get(task.reference)?.within.filter((one) => one.type === type) ?? [];
}

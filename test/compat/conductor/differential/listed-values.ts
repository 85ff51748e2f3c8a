/** Single values in which Baton differs from Conductor on purpose. */
import { fieldsOf, listOf, textOf, type Fields } from "./json.ts";
import type { Action } from "./scenario.ts";
import { entryOf, isOpen, tasksOf, type State } from "./state.ts";

/** A value that is not equal. */
export interface Mismatch {
  /** Such as `["main:simple2", "outputData", "v"]` or `["answer", "status"]`. */
  readonly path: readonly string[];
  readonly conductor: unknown;
  readonly baton: unknown;
}

/** What Conductor has at a mismatch. */
interface Situation {
  readonly state: State;
  /** The task or execution that differs. */
  readonly task: Fields;
  readonly wasRerun: boolean;
  /** By a retry, a rerun or a restart. */
  readonly wasRecovered: boolean;
  /** Whether a task was ever retried by hand. */
  readonly wasRetried: (key: string) => boolean;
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
      [
        "correlationId",
        "workerId",
        "pollCount",
        "startTime",
        "lastRetriedTime",
        "callbackAfterSeconds",
      ].includes(path.at(-1) ?? ""),

  "after a rerun, a worker does not get the output of the task's last run": (
    { path, baton },
    { wasRerun },
  ) => wasRerun && path[1] === "polled" && path[3] === "outputData" && baton === undefined,

  "an input has the variables as they were when its task was scheduled": (
    { path, baton },
    { state },
  ) =>
    path[1] === "inputData" &&
    baton === undefined &&
    (path.at(-1) ?? "") in fieldsOf(state[path[0]?.replace(/:.*/, "") ?? ""]?.["variables"]),

  "a SUB_WORKFLOW has an endTime exactly if it has ended": ({ path, baton }, { task }) =>
    task["taskType"] === "SUB_WORKFLOW" &&
    path[1] === "endTime" &&
    baton === (task["status"] === "IN_PROGRESS" ? 0 : 1),

  "subWorkflowId names the child, also if that passes on the output of its own child": ({
    path,
    conductor,
    baton,
  }) =>
    path.at(-1) === "subWorkflowId" &&
    textOf(conductor).startsWith(`${textOf(baton).slice(0, -1)}/`),

  "an inline definition is shown without the versions of its sub-workflows": ({ path, baton }) =>
    path.slice(-2).join(".") === "subWorkflowParam.version" && baton === undefined,

  "a reference in an inputTemplate that finds nothing is null, and not its own text": ({
    conductor,
    baton,
  }) => baton === null && /^\$\{workflow\.input\.\w+\}$/.test(textOf(conductor)),

  "reasons are not cut after 500 characters": ({ path, conductor, baton }) =>
    path.at(-1) === "reasonForIncompletion" &&
    textOf(conductor).split("Sub workflow").length > 3 &&
    textOf(baton).startsWith(textOf(conductor).slice(0, -60)),

  "a JOIN names every optional task that has failed, also the last one": ({
    path,
    conductor,
    baton,
  }) =>
    path.at(-1) === "reasonForIncompletion" &&
    textOf(conductor).endsWith("completed with errors") &&
    textOf(conductor)
      .split(" ")
      .every((word) => textOf(baton).includes(word)),

  "a DO_WHILE never shows the outputs of an iteration that has not ended": (
    { path, baton },
    { task },
  ) =>
    task["workflowTask"] === "DO_WHILE" &&
    task["status"] !== "COMPLETED" &&
    path.slice(1).join(".") === `outputData.${String(task["iteration"])}` &&
    baton === undefined,

  "with keepLastN, a DO_WHILE that is cancelled still shows the iteration before": (
    { path, conductor },
    { state, task },
  ) =>
    task["workflowTask"] === "DO_WHILE" &&
    task["status"] === "CANCELED" &&
    conductor === undefined &&
    path.slice(1).join(".") === `outputData.${Number(task["iteration"]) - 1}` &&
    tasksOf(state).every(({ fields }) => String(fields["iteration"]) !== path[2]),

  "a DO_WHILE that has failed also shows the tasks after the failed one": (
    { path, conductor },
    { task },
  ) =>
    task["workflowTask"] === "DO_WHILE" &&
    task["status"] === "FAILED" &&
    path[1] === "outputData" &&
    path.length === 4 &&
    conductor === undefined,

  "a task that was skipped before its turn has no scheduledTime": ({ path, baton }, { task }) =>
    task["status"] === "SKIPPED" && path[1] === "scheduledTime" && baton === 0,

  "a task whose input a schema has refused has no response timeout and no domain": (
    { path, baton },
    { task },
  ) =>
    textOf(task["reasonForIncompletion"]).startsWith("Schema ") &&
    ["responseTimeoutSeconds", "domain"].includes(path[1] ?? "") &&
    !baton,

  "a schema in an inline definition is shown as it was sent, without times": ({ path, baton }) =>
    /putSchema\.(create|update)Time$/.test(path.join(".")) && baton === undefined,

  "a JOIN counts no retries": ({ path, baton }, { task }) =>
    task["workflowTask"] === "JOIN" && path[1] === "retryCount" && baton === 0,

  "a task that is cancelled in the decision that schedules it has no responseTimeoutSeconds": (
    { path, baton },
    { task },
  ) =>
    task["status"] === "CANCELED" &&
    task["pollCount"] === 0 &&
    path[1] === "responseTimeoutSeconds" &&
    baton === 0,

  "after a recovery, a JOIN or DO_WHILE has the present outputs of its tasks": (
    { path },
    { task, wasRecovered },
  ) =>
    wasRecovered &&
    path[1] === "outputData" &&
    path.length > 3 &&
    ["JOIN", "DO_WHILE"].includes(textOf(task["workflowTask"])),

  "failureTaskId names the task of this failure, and not that of the first one": (
    { path },
    { state },
  ) =>
    path.at(-1) === "failureTaskId" && Object.keys(state).some((key) => key.includes("failure~")),

  "a DO_WHILE that is rerun is IN_PROGRESS": ({ conductor, baton }, { task }) =>
    task["workflowTask"] === "DO_WHILE" && conductor === "SCHEDULED" && baton === "IN_PROGRESS",

  "a task that has ended has no callbackAfterSeconds, and one that has completed no reason": (
    { path, conductor, baton },
    { state, task },
  ) =>
    (baton === null &&
      tasksOf(state).some(
        ({ status, fields }) =>
          status === "COMPLETED" && fields["reasonForIncompletion"] === conductor,
      )) ||
    (path[1] === "callbackAfterSeconds" && baton === 0 && task["endTime"] === 1) ||
    (path[1] === "reasonForIncompletion" && baton === undefined && task["status"] === "COMPLETED"),

  "a JOIN has the present outputs of its tasks, and not what they gave while it looked": (
    { path, conductor },
    { state, task, wasRecovered },
  ) =>
    (task["workflowTask"] === "JOIN" &&
      path[1] === "outputData" &&
      path.length === 3 &&
      (conductor === undefined ? task["status"] === "FAILED" : wasRecovered)) ||
    tasksOf(state).some(
      ({ fields, status }) =>
        path.slice(2).includes(textOf(fields["referenceTaskName"])) &&
        path.some((name) => /^(?:out|in)put/.test(name)) &&
        (status !== "COMPLETED" ||
          fields["taskType"] === "TERMINATE" ||
          Object.keys(fieldsOf(fields["outputData"])).length === 0 ||
          // The output of its earlier end.
          (path[1] === "output" && isOpen(entryOf(state, path[0] ?? "")))),
    ),

  "a skipped task names its workflow and its definition": ({ path }, { task }) =>
    task["status"] === "SKIPPED" &&
    ["workflowType", "workflowTask", "taskDefName"].includes(path[1] ?? ""),

  "an attempt keeps its input when it is retried by hand": ({ path }, { wasRetried }) =>
    path[1] === "inputData" && wasRetried(path[0] ?? ""),

  "the input of a SUB_WORKFLOW stays without its child's inputTemplate": (
    { path, conductor, baton },
    { state, task },
  ) => {
    const child = fieldsOf(state[textOf(task["subWorkflowId"]).slice(1, -1)]?.["input"]);
    const isOfChild = conductor === "of template" || conductor === child[path.at(-1) ?? ""];
    return path.includes("workflowInput") && isOfChild && baton === undefined;
  },

  "CPEWF_TASK_ID is filled in for every type of task": ({ conductor, baton }, { task }) =>
    // In Conductor, a later task has filled in its own.
    (conductor === task["taskId"] && /^<.+:.+>$/.test(textOf(baton))) ||
    (JSON.stringify(conductor ?? null).includes("${CPEWF_TASK_ID}") &&
      JSON.stringify(conductor).replaceAll(/\$\{CPEWF_TASK_ID\}|<[^>]+>/g, "") ===
        JSON.stringify(baton ?? null).replaceAll(/\$\{CPEWF_TASK_ID\}|<[^>]+>/g, "")),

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

const SCRIPT_ERRORS = "the errors of scripts, HTTP calls and schemas have other words";
const SCRIPTS = new Set(["INLINE", "LAMBDA", "JSON_JQ_TRANSFORM", "HTTP"]);

/**
 * @param errors of the scripts so far, on both servers
 * @returns the reason, if the values may differ
 */
export function listedValue(
  mismatch: Mismatch,
  errors: ReadonlySet<string>,
  { action, ...situation }: Omit<Situation, "task"> & { readonly action: Action },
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
  const isRead = action.kind === "read" && mismatch.path[1] === "task";
  const path = isRead ? [action.task, ...mismatch.path.slice(2)] : mismatch.path;
  const task = situation.state[path[0] ?? ""] ?? {};
  return Object.entries(VALUES).find(([, applies]) =>
    applies({ ...mismatch, path }, { ...situation, task }),
  )?.[0];
}

/** The texts with which scripts have failed, and what schemas have found wrong. */
export function scriptErrors(state: State): readonly string[] {
  const faults = Object.values(state).flatMap(
    (fields) =>
      /^Schema \S+ validation failed (.*)$/s.exec(textOf(fields["reasonForIncompletion"]))?.[1] ??
      [],
  );
  return tasksOf(state)
    .filter(({ type }) => SCRIPTS.has(type))
    .flatMap(({ fields }) => [
      textOf(fields["reasonForIncompletion"]),
      ...["error", "response"]
        .map((name) => fieldsOf(fields["outputData"])[name])
        .filter((text) => typeof text === "string"),
    ])
    .concat(faults)
    .filter((text) => text !== "");
}

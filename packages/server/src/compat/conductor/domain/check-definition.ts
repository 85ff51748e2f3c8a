/**
 * The definitions that Conductor refuses. Some of its rules are missing, because earlier releases took such definitions: see
 * check-definition.test.ts.
 */
import { isNested } from "../../../base/json/exact-json.ts";
import { checkWorkName, type SpecProblem } from "../../../base/names.ts";
import { allTasks, ConductorWorkflow, typeOf, type ConductorTask } from "./definition.ts";
import { parseJsonPath } from "./json-path.ts";
import { memberOf } from "./references.ts";
import { durationMs } from "./wait-time.ts";

/** Finds the `inputTemplate` of a registered task by its name. */
export type Templates = (name: string) => unknown;

/** A reference without another one in it: its first name, and its path. */
const REFERENCE = /(?<!\$)\$\{[^.[\]'"*?()${}]+([.[](?:(?!\$\{)[^}])*)\}/g;
const END_STATUSES: readonly unknown[] = ["COMPLETED", "FAILED", "TERMINATED"];

/** @param templates without them, parameters that a template could give are not required */
export function checkDefinition(
  { name, tasks }: ConductorWorkflow,
  templates?: Templates,
): readonly SpecProblem[] {
  const byReference = Map.groupBy(allTasks(tasks), (task) => task.taskReferenceName);
  const repeated = [...byReference]
    .filter(([, same]) => same.length > 1)
    .map(([reference]) => ({
      field: "tasks",
      message: `taskReferenceName ${reference} should be unique, but several tasks have it`,
    }));
  const badPaths = reached(tasks).flatMap((task, index) =>
    badReferences(task.inputParameters).map((reference) => ({
      field: `tasks[${index}].inputParameters`,
      message: `${task.taskReferenceName} has a reference that is not valid JSONPath: ${reference}`,
    })),
  );
  const badName = checkWorkName("name", name) ?? [];
  return [badName, repeated, badPaths, checkList(tasks, "tasks", templates)].flat();
}

/** Conductor checks neither the tasks of loops nor those of inline sub-workflows. */
function checkList(
  tasks: readonly ConductorTask[],
  path: string,
  templates: Templates | undefined,
): readonly SpecProblem[] {
  return reached(tasks).flatMap((task, index) => {
    const field = `${path}[${index}]`;
    const needs = needsOf(task, tasks[index + 1], templates).filter((need) => need !== false);
    const subject = `The ${typeOf(task)} task ${task.taskReferenceName}`;
    return [
      ...needs.map((need) => ({ field, message: `${subject} needs ${need}` })),
      ...branchesOf(task).flatMap(([name, list]) => checkList(list, `${field}.${name}`, templates)),
    ];
  });
}

/** Nothing runs after a TERMINATE. */
function reached(tasks: readonly ConductorTask[]): readonly ConductorTask[] {
  const end = tasks.findIndex(({ type }) => type === "TERMINATE");
  return end < 0 ? tasks : tasks.slice(0, end + 1);
}

function branchesOf(task: ConductorTask): readonly (readonly [string, readonly ConductorTask[]])[] {
  if (task.type === "FORK_JOIN") {
    return (task.forkTasks ?? []).map((list, index) => [`forkTasks[${index}]`, list]);
  }
  if (task.type !== "SWITCH" && task.type !== "DECISION") return [];
  const cases = Object.entries(task.decisionCases ?? {});
  return [
    ...cases.map(([label, list]) => [`decisionCases[${label}]`, list] as const),
    ["defaultCase", task.defaultCase ?? []],
  ];
}

/** What a task lacks; `false` for each rule that it keeps. */
function needsOf(
  task: ConductorTask,
  next: ConductorTask | undefined,
  templates: Templates | undefined,
): readonly (string | false)[] {
  const template = task.taskDefinition?.inputTemplate ?? templates?.(task.name ?? "");
  const input = (name: string): unknown => {
    const given = memberOf(task.inputParameters, [name]);
    return given === undefined ? memberOf(template, [name]) : given;
  };
  const has = (name: string): boolean => input(name) !== undefined;
  const lacksAll = (...names: readonly string[]): boolean =>
    (templates !== undefined || isNested(task.taskDefinition)) && !names.some(has);
  const lacks = (...members: readonly (keyof ConductorTask)[]): string | false =>
    members.every((member) => typeof task[member] !== "string") && members.join(" or ");
  const cases = Object.keys(task.decisionCases ?? {}).length === 0 && "decisionCases";
  switch (typeOf(task)) {
    case "EVENT":
      return [lacks("sink")];
    case "DECISION":
      return [lacks("caseValueParam", "caseExpression"), cases];
    case "SWITCH":
      return [lacks("expression"), cases];
    case "DYNAMIC":
      return [lacks("dynamicTaskNameParam")];
    case "FORK_JOIN":
      return [!task.forkTasks?.length && next?.type !== "JOIN" && "forkTasks"];
    case "FORK_JOIN_DYNAMIC":
      return [
        !has("forkTaskInputs") && lacks("dynamicForkTasksParam", "dynamicForkJoinTasksParam"),
      ];
    case "DO_WHILE":
      return [
        !task.items && !has("_items") && lacks("loopCondition"),
        !task.loopOver?.length && "loopOver",
      ];
    case "HTTP":
      return [lacksAll("http_request", "uri", "method") && "the input http_request or uri"];
    case "JSON_JQ_TRANSFORM":
      return [lacksAll("queryExpression") && "the input queryExpression"];
    case "SUB_WORKFLOW":
      return [inlineNeeds(task.subWorkflowParam?.workflowDefinition)];
    case "TERMINATE":
      return [
        !END_STATUSES.includes(input("terminationStatus")) &&
          `a terminationStatus of ${END_STATUSES.join(", ")}`,
      ];
    case "WAIT":
      return [waitNeeds(input("duration"), input("until"))];
    default:
      return [];
  }
}

/** Conductor only reads an inline workflow: members can be missing, but none can have a wrong type. */
function inlineNeeds(workflow: unknown): string | false {
  if (typeof workflow === "string") return false;
  const { issues = [] } = ConductorWorkflow.safeParse(workflow, { reportInput: true }).error ?? {};
  const issue = issues.find(({ code, input }) => code === "invalid_type" && (input ?? "") !== "");
  return (
    issue !== undefined && `a valid workflowDefinition: ${issue.path.join(".")} ${issue.message}`
  );
}

function waitNeeds(duration: unknown, until: unknown): string | false {
  const isGiven = (value: unknown): boolean =>
    value !== undefined &&
    value !== null &&
    !isNested(value) &&
    !/^"\s*"$/.test(JSON.stringify(value));
  if (!isGiven(duration)) return false;
  if (isGiven(until)) return "duration or until, not both";
  const isValid =
    typeof duration === "string" && (duration.includes("${") || durationMs(duration) !== undefined);
  return !isValid && `a duration such as 1 h 30 m, got ${JSON.stringify(duration)}`;
}

function badReferences(value: unknown): readonly string[] {
  if (isNested(value)) return Object.values(value).flatMap(badReferences);
  if (typeof value !== "string") return [];
  return [...value.matchAll(REFERENCE)]
    .filter(([, path = ""]) => parseJsonPath(path) === undefined)
    .map(([reference]) => reference);
}

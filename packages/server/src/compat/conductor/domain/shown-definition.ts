/** Definitions as Conductor answers with them: as they were sent, without nulls, and with its defaults. */
import { rounded } from "../../../base/json/exact-json.ts";
import { ConductorWorkflow, typeOf, type ConductorTask } from "./definition.ts";

/** Finds the definition of a task by its name, as it is shown. */
export type TaskDefs = (name: string, type: string) => object;

const TASK_DEFAULTS = {
  inputParameters: {},
  type: "SIMPLE",
  decisionCases: {},
  defaultCase: [],
  forkTasks: [],
  startDelay: 0,
  joinOn: [],
  optional: false,
  defaultExclusiveJoinTask: [],
  asyncComplete: false,
  loopOver: [],
  onStateChange: {},
  permissive: false,
  metadata: {},
} as const;

const WORKFLOW_DEFAULTS = {
  createTime: 0,
  updateTime: 0,
  version: 1,
  inputParameters: [],
  outputParameters: {},
  schemaVersion: 2,
  restartable: true,
  workflowStatusListenerEnabled: false,
  timeoutPolicy: "ALERT_ONLY",
  timeoutSeconds: 0,
  variables: {},
  inputTemplate: {},
  enforceSchema: true,
  metadata: {},
  maskedFields: [],
} as const;

const TASK_DEF_DEFAULTS = {
  retryCount: 3,
  timeoutSeconds: 0,
  inputKeys: [],
  outputKeys: [],
  runtimeMetadata: [],
  timeoutPolicy: "TIME_OUT_WF",
  retryLogic: "FIXED",
  retryDelaySeconds: 60,
  responseTimeoutSeconds: 3_600,
  inputTemplate: {},
  rateLimitPerFrequency: 0,
  rateLimitFrequencyInSeconds: 1,
  backoffScaleFactor: 1,
  maxRetryDelaySeconds: 0,
  backoffJitterMs: 0,
  totalTimeoutSeconds: 0,
  taskStatusListenerEnabled: true,
  enforceSchema: false,
} as const;

/** @param taskDefs given for executions, which show the definitions of the tasks that workers run */
export function shownWorkflow(workflow: ConductorWorkflow, taskDefs?: TaskDefs): object {
  const tasks = workflow.tasks.map((task) => shownWorkflowTask(task, taskDefs));
  return { ...WORKFLOW_DEFAULTS, ...withoutNulls(workflow), tasks };
}

export function shownWorkflowTask(task: ConductorTask, taskDefs?: TaskDefs): object {
  const list = (tasks: readonly ConductorTask[]): readonly object[] =>
    tasks.map((one) => shownWorkflowTask(one, taskDefs));
  const { decisionCases, defaultCase, forkTasks, loopOver, subWorkflowParam, name } = task;
  const own = task.taskDefinition;
  const inner = ConductorWorkflow.safeParse(subWorkflowParam?.workflowDefinition).data;
  return {
    ...TASK_DEFAULTS,
    ...(taskDefs && { taskDefinition: taskDefs(name ?? "", typeOf(task)) }),
    ...withoutNulls(task),
    ...(own && { taskDefinition: shownTaskDef({ ...own, name: own.name || null }) }),
    ...(inner && {
      subWorkflowParam: { ...subWorkflowParam, workflowDefinition: shownWorkflow(inner) },
    }),
    ...(decisionCases && {
      decisionCases: Object.fromEntries(
        Object.entries(decisionCases).map(([label, tasks]) => [label, list(tasks)]),
      ),
    }),
    ...(defaultCase && { defaultCase: list(defaultCase) }),
    ...(forkTasks && { forkTasks: forkTasks.map(list) }),
    ...(loopOver && { loopOver: list(loopOver) }),
  };
}

/** @param definition as it was sent, or only its name */
export function shownTaskDef(definition: object): object {
  return { ...TASK_DEF_DEFAULTS, ...withoutNulls(definition) };
}

/** Conductor leaves out what is null, but not in maps such as `inputParameters`. */
function withoutNulls(value: object): object {
  const members = Object.entries(value).filter(([, member]) => member !== null);
  // A number at this level is an option, which typed clients read as an integer.
  return Object.fromEntries(members.map(([name, member]) => [name, rounded(member)]));
}

/** What Conductor says of a task of an execution, where nothing else is known. */
export const SHOWN_TASK_DEFAULTS = {
  callbackFromWorker: true,
  subworkflowChanged: false,
  firstStartTime: 0,
  rateLimitPerFrequency: 0,
  startDelayInSeconds: 0,
  callbackAfterSeconds: 0,
  rateLimitFrequencyInSeconds: 1,
  executionMetadata: { additionalContext: {}, additionalContextMap: {}, empty: true },
} as const;

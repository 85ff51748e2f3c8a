/** Definitions of Conductor, as far as they are translated. What is absent may also be null; other members are ignored. */
import { z } from "zod";

import { option, Payload } from "./json-schemas.ts";

const text = z.string().nullish();
const flag = z.boolean().nullish();
const count = option(z.int().min(0)).nullish();
const object = Payload.nullish();

export const ConductorTaskDef = z.looseObject({
  name: z.string().min(1),
  description: text,
  retryCount: count,
  retryLogic: z.enum(["FIXED", "EXPONENTIAL_BACKOFF", "LINEAR_BACKOFF"]).nullish(),
  retryDelaySeconds: count,
  maxRetryDelaySeconds: count,
  backoffScaleFactor: count,
  backoffJitterMs: count,
  inputTemplate: object,
  timeoutPolicy: z.enum(["TIME_OUT_WF", "RETRY", "ALERT_ONLY"]).nullish(),
  timeoutSeconds: count,
  responseTimeoutSeconds: count,
  pollTimeoutSeconds: count,
  totalTimeoutSeconds: count,
  concurrentExecLimit: count,
  rateLimitPerFrequency: count,
  rateLimitFrequencyInSeconds: count,
  taskStatusListenerEnabled: flag,
});
export type ConductorTaskDef = z.infer<typeof ConductorTaskDef>;

/** The definition that a task of a workflow brings along. Its name can be empty. */
const InlineTaskDef = ConductorTaskDef.extend({ name: text.transform((name) => name ?? "") });

/** What a task gives in a test, in place of its work. */
export interface Mock {
  readonly status: string;
  readonly output: Readonly<Record<string, unknown>>;
}

export interface ConductorTask {
  readonly name?: string | null | undefined;
  readonly taskReferenceName: string;
  readonly type?: string | null | undefined;
  readonly inputParameters?: Readonly<Record<string, unknown>> | null | undefined;
  readonly optional?: boolean | null | undefined;
  readonly permissive?: boolean | null | undefined;
  readonly asyncComplete?: boolean | null | undefined;
  readonly startDelay?: number | null | undefined;
  readonly retryCount?: number | null | undefined;
  readonly taskDefinition?: ConductorTaskDef | null | undefined;
  readonly dynamicTaskNameParam?: string | null | undefined;
  readonly caseValueParam?: string | null | undefined;
  readonly caseExpression?: string | null | undefined;
  readonly evaluatorType?: string | null | undefined;
  readonly expression?: string | null | undefined;
  readonly scriptExpression?: string | null | undefined;
  readonly decisionCases?: Readonly<Record<string, readonly ConductorTask[]>> | null | undefined;
  readonly defaultCase?: readonly ConductorTask[] | null | undefined;
  readonly forkTasks?: readonly (readonly ConductorTask[])[] | null | undefined;
  readonly joinOn?: readonly string[] | null | undefined;
  readonly defaultExclusiveJoinTask?: readonly string[] | null | undefined;
  readonly sink?: string | null | undefined;
  /** In a test of a workflow: what the task gives in place of its work. */
  readonly mock?: Mock | undefined;
  readonly dynamicForkTasksParam?: string | null | undefined;
  readonly dynamicForkTasksInputParamName?: string | null | undefined;
  readonly dynamicForkJoinTasksParam?: string | null | undefined;
  readonly loopCondition?: string | null | undefined;
  readonly loopOver?: readonly ConductorTask[] | null | undefined;
  readonly items?: string | null | undefined;
  readonly subWorkflowParam?:
    | {
        readonly name?: string | null | undefined;
        readonly version?: number | null | undefined;
        readonly taskToDomain?: unknown;
        readonly workflowDefinition?: unknown;
        readonly priority?: unknown;
        readonly idempotencyKey?: string | null | undefined;
        readonly idempotencyStrategy?: string | null | undefined;
      }
    | null
    | undefined;
}

const ConductorTask: z.ZodType<ConductorTask> = z.lazy(() =>
  z.looseObject({
    name: text,
    taskReferenceName: z.string().min(1),
    type: text,
    inputParameters: object,
    optional: flag,
    permissive: flag,
    asyncComplete: flag,
    startDelay: count,
    retryCount: count,
    taskDefinition: InlineTaskDef.nullish(),
    dynamicTaskNameParam: text,
    caseValueParam: text,
    caseExpression: text,
    evaluatorType: text,
    expression: text,
    scriptExpression: text,
    decisionCases: z.record(z.string(), z.array(ConductorTask)).nullish(),
    defaultCase: z.array(ConductorTask).nullish(),
    forkTasks: z.array(z.array(ConductorTask)).nullish(),
    joinOn: z.array(z.string()).nullish(),
    defaultExclusiveJoinTask: z.array(z.string()).nullish(),
    sink: text,
    mock: z.object({ status: z.string(), output: Payload }).optional(),
    dynamicForkTasksParam: text,
    dynamicForkTasksInputParamName: text,
    dynamicForkJoinTasksParam: text,
    loopCondition: text,
    loopOver: z.array(ConductorTask).nullish(),
    items: text,
    subWorkflowParam: z
      .looseObject({
        name: text,
        version: option(z.int32()).nullish(),
        taskToDomain: z.unknown().optional(),
        workflowDefinition: z.unknown().optional(),
        priority: z.unknown().optional(),
        idempotencyKey: text,
        idempotencyStrategy: text,
      })
      .nullish(),
  }),
);

/** A schema, or the name of one that is kept. */
export const SchemaRef = z.looseObject({
  name: text,
  version: count,
  type: text,
  data: object,
});
export type SchemaRef = z.infer<typeof SchemaRef>;

export const ConductorWorkflow = z.looseObject({
  name: z.string().min(1),
  description: text,
  version: option(z.int32().min(1)).nullish(),
  schemaVersion: option(z.literal(2)).nullish(),
  tasks: z.array(ConductorTask).min(1),
  outputParameters: object,
  inputTemplate: object,
  variables: object,
  restartable: flag,
  failureWorkflow: text,
  failureWorkflowVersion: count,
  timeoutPolicy: z.enum(["TIME_OUT_WF", "ALERT_ONLY"]).nullish(),
  timeoutSeconds: count,
  inputSchema: SchemaRef.nullish(),
  enforceSchema: flag,
  workflowStatusListenerEnabled: flag,
});
export type ConductorWorkflow = z.infer<typeof ConductorWorkflow>;

/** A task in a JSON value. */
export function readTask(value: unknown): ConductorTask | undefined {
  return ConductorTask.safeParse(value).data;
}

/** The type of a task; without one it is run by workers. */
export function typeOf({ type }: ConductorTask): string {
  return type ?? "SIMPLE";
}

/** Whether a task waits for an update after its own work. The update gives its output. */
export function isAsync(task: ConductorTask): boolean {
  return task.asyncComplete === true && (task.type === "HTTP" || task.type === "EVENT");
}

/** The lists of tasks inside of a task. */
function innerLists(task: ConductorTask): readonly (readonly ConductorTask[])[] {
  return [
    ...(task.forkTasks ?? []),
    ...Object.values(task.decisionCases ?? {}),
    task.defaultCase ?? [],
    task.loopOver ?? [],
  ];
}

/** All tasks, those inside of others behind them. */
export function allTasks(tasks: readonly ConductorTask[]): readonly ConductorTask[] {
  return tasks.flatMap((task) => [task, ...innerLists(task).flatMap(allTasks)]);
}

/** A task with others in place of itself and of all tasks inside of it. */
export function mapTasks(
  task: ConductorTask,
  map: (task: ConductorTask) => ConductorTask,
): ConductorTask {
  const list = (tasks: readonly ConductorTask[]): readonly ConductorTask[] =>
    tasks.map((one) => mapTasks(one, map));
  const { forkTasks, decisionCases, defaultCase, loopOver } = task;
  return {
    ...map(task),
    ...(forkTasks && { forkTasks: forkTasks.map(list) }),
    ...(decisionCases && {
      decisionCases: Object.fromEntries(
        Object.entries(decisionCases).map(([label, tasks]) => [label, list(tasks)]),
      ),
    }),
    ...(defaultCase && { defaultCase: list(defaultCase) }),
    ...(loopOver && { loopOver: list(loopOver) }),
  };
}

/** A reference to the output of a step must fit into an expression. */
const STEP_NAME_CHARACTERS_MAX = 980;

/** The name of the step that each task becomes, by reference: Baton's templates allow fewer characters, and use some names. */
export function stepNames(tasks: readonly ConductorTask[]): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  const used = new Set(["input", "variables", "run", "item", "index"]);
  for (const { taskReferenceName: reference } of allTasks(tasks)) {
    const plain = reference
      .replaceAll(/[^\w-]/g, "_")
      .replace(/^(?![A-Za-z_])/, "_")
      .slice(0, STEP_NAME_CHARACTERS_MAX);
    let name = plain;
    for (let number = 2; used.has(name); number += 1) name = `${plain}_${number}`;
    used.add(name);
    names.set(reference, name);
  }
  return names;
}

/** Definitions of Conductor, as far as Baton reads them. What is absent may also be null; other members are ignored. */
import { z } from "zod";

import { isJsonNumber, rounded } from "../../../base/json/exact-json.ts";
import { flag, Payload } from "./json-schemas.ts";

/** Conductor converts between texts, numbers and booleans where it can. */
const Text = z.preprocess(
  (value) => (isJsonNumber(value) || typeof value === "boolean" ? JSON.stringify(value) : value),
  z.string(),
);
const Name = Text.pipe(z.string().min(1));
const text = Text.nullish();
const whole = (schema: z.ZodType<number>): z.ZodOptional<z.ZodType<number | null | undefined>> =>
  z.preprocess(asInteger, schema.nullish()).optional();
const count = whole(z.int().min(0));
/** A count that Conductor does not check: less than 0 works as 0. */
const amount = whole(z.int().transform((value) => Math.max(value, 0)));
const references = z
  .array(text)
  .transform((all) => all.filter((one) => typeof one === "string"))
  .nullish();
const object = Payload.nullish();

function asInteger(value: unknown): unknown {
  if (value === "") return null;
  const isNumber = isJsonNumber(value) || (typeof value === "string" && /^[+-]?\d+$/.test(value));
  return isNumber ? Math.trunc(Number(rounded(value))) : value;
}

/** Earlier releases kept these members without reading them, so any value must pass. */
function unchecked<Value>(schema: z.ZodType<Value>): z.ZodOptional<z.ZodType<Value | undefined>> {
  return schema.optional().catch(undefined).optional();
}

/** A schema, or the name of one in the registry. */
export const SchemaRef = z.looseObject({
  name: text,
  version: whole(
    z
      .int()
      .min(0)
      .transform((version) => Math.min(version, 2 ** 31 - 1)),
  ),
  type: text,
  data: object,
  externalRef: unchecked(text),
});
export type SchemaRef = z.infer<typeof SchemaRef>;

export const ConductorTaskDef = z.looseObject({
  name: Name,
  description: text,
  retryCount: count,
  retryLogic: z.enum(["FIXED", "EXPONENTIAL_BACKOFF", "LINEAR_BACKOFF"]).nullish(),
  retryDelaySeconds: amount,
  maxRetryDelaySeconds: count,
  backoffScaleFactor: count,
  backoffJitterMs: unchecked(amount),
  inputTemplate: object,
  timeoutPolicy: z.enum(["TIME_OUT_WF", "RETRY", "ALERT_ONLY"]).nullish(),
  timeoutSeconds: amount,
  responseTimeoutSeconds: count,
  pollTimeoutSeconds: count,
  totalTimeoutSeconds: count,
  concurrentExecLimit: amount,
  rateLimitPerFrequency: amount,
  rateLimitFrequencyInSeconds: amount,
  taskStatusListenerEnabled: unchecked(flag),
  inputSchema: unchecked(SchemaRef.nullish()),
  outputSchema: unchecked(SchemaRef.nullish()),
  enforceSchema: unchecked(flag),
});
export type ConductorTaskDef = z.infer<typeof ConductorTaskDef>;

/** The definition that a task of a workflow brings along. Conductor does not check it; its name can be empty. */
const InlineTaskDef = ConductorTaskDef.extend({
  name: text.transform((name) => name ?? ""),
  retryCount: amount,
  maxRetryDelaySeconds: amount,
  backoffScaleFactor: amount,
  responseTimeoutSeconds: amount,
  pollTimeoutSeconds: amount,
  totalTimeoutSeconds: amount,
});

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

export const ConductorTask: z.ZodType<ConductorTask> = z.lazy(() =>
  z.looseObject({
    name: text,
    taskReferenceName: Name,
    type: text,
    inputParameters: object,
    optional: flag,
    permissive: flag,
    asyncComplete: flag,
    startDelay: count,
    retryCount: amount,
    taskDefinition: InlineTaskDef.nullish(),
    dynamicTaskNameParam: text,
    caseValueParam: text,
    caseExpression: text,
    evaluatorType: text,
    expression: text,
    scriptExpression: text,
    decisionCases: z.record(z.string(), Branch).nullish(),
    defaultCase: z.array(ConductorTask).nullish(),
    forkTasks: z.array(Branch).nullish(),
    joinOn: references,
    defaultExclusiveJoinTask: references,
    sink: text,
    mock: unchecked(z.object({ status: z.string(), output: Payload })),
    dynamicForkTasksParam: text,
    dynamicForkTasksInputParamName: text,
    dynamicForkJoinTasksParam: text,
    loopCondition: text,
    loopOver: z.array(ConductorTask).nullish(),
    items: text,
    subWorkflowParam: z
      .looseObject({
        name: text,
        version: whole(z.int32()),
        taskToDomain: z.unknown().optional(),
        workflowDefinition: z.unknown().optional(),
        priority: z.unknown().optional(),
        idempotencyKey: unchecked(text),
        idempotencyStrategy: unchecked(text),
      })
      .nullish(),
  }),
);

const Branch = z.preprocess((tasks) => tasks ?? [], z.array(ConductorTask));

export const ConductorWorkflow = z.looseObject({
  name: Name,
  description: text,
  version: whole(z.int32().min(0)),
  schemaVersion: whole(z.literal(2)),
  tasks: z.array(ConductorTask).min(1),
  outputParameters: object,
  inputTemplate: object,
  variables: object,
  restartable: flag,
  failureWorkflow: text,
  failureWorkflowVersion: amount,
  timeoutPolicy: z.enum(["TIME_OUT_WF", "ALERT_ONLY"]).nullish(),
  timeoutSeconds: amount,
  inputSchema: SchemaRef.nullish(),
  outputSchema: unchecked(SchemaRef.nullish()),
  enforceSchema: flag,
  workflowStatusListenerEnabled: unchecked(flag),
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
  const used = new Set([
    "input",
    "variables",
    "run",
    "links",
    "item",
    "index",
    "true",
    "false",
    "null",
  ]);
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

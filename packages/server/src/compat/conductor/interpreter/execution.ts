/** One execution during one decision. */
import { z } from "zod";

import { cutText } from "../../../base/cut-text.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { checkWorkName } from "../../../base/names.ts";
import { isAtMostOnce } from "../../../engine/jobs/domain/at-most-once.ts";
import { isWithoutDefinition } from "../../../engine/jobs/domain/new-job.ts";
import type { RunHost, WorkAddress } from "../../../workflows/interpreters/domain/interpreter.ts";
import type { Side } from "../../../workflows/interpreters/domain/journal.ts";
import { ConductorTaskDef, type ConductorTask } from "../domain/definition.ts";
import { Payload as PayloadSchema } from "../domain/json-schemas.ts";
import type { KnownDefinition } from "../domain/known-definition.ts";
import type { Publishing } from "../domain/published.ts";
import type { CalledType, SystemJob } from "../domain/system-call.ts";
import { entryTaskId } from "../domain/task-id.ts";
import { TaskList, type Payload } from "./task-list.ts";
import { hasEnded, isOperator, placeOf, type Path, type Status, type Task } from "./task.ts";

/** See `Memo.isLegacy`. */
interface LegacyRules {
  readonly call: (type: CalledType, input: object) => SystemJob;
  readonly script: (code: string, input: object) => SystemJob;
  readonly findByPath: (value: unknown, path: string) => unknown;
}

export interface InterpreterOptions {
  readonly legacy: LegacyRules;
  readonly publishing: Publishing;
  /** The variables that the operator exposes to workflows, by name. */
  readonly environment: ReadonlyMap<string, string>;
}

export type EndStatus = "COMPLETED" | "FAILED" | "TIMED_OUT" | "TERMINATED";

/**
 * The version of the rules by which executions run. An execution keeps its version, so that an upgrade does not change its course. Since
 * version 1, the interpreter enforces schemas, a JOIN waits for the case of a switch, and a switch reads `selectedCase` from an object.
 */
export const RULES = 1;

/** What an execution keeps besides its tasks. */
export interface Memo {
  /** The number of the latest task. Numbers are never used twice. */
  count: number;
  /** Paths of tasks to schedule that no predecessor triggers: the first task, and those that a repair creates again. */
  due: Path[];
  /** The scripts that switches and loops wait for, by the keys of their paths. */
  scripts: Record<string, { readonly jobId: string; value?: unknown; problem?: string }>;
  /** Versions pinned at the start for sub-workflows that the definition names without a version. */
  versions?: readonly (readonly [name: string, version: number])[] | undefined;
  isBegun?: boolean | undefined;
  /** A child or branch of an execution from schema 0075. It evaluates paths, scripts and requests by the rules of that release. */
  isLegacy?: true | undefined;
  /** The `RULES` with which it has begun. Absent if release 0.6 or an earlier one has begun it or its parent. */
  rules?: number | undefined;
  status?: EndStatus | undefined;
  reason?: string | undefined;
  failedReferences?: readonly string[] | undefined;
  failedNames?: readonly string[] | undefined;
  retriedMs?: number | undefined;
  /** When the execution last ended. It stays set while a repaired execution runs again. */
  endMs?: number | undefined;
  isPaused?: boolean | undefined;
  /** A decision that is synchronous in Conductor is still in progress: it waits for a script, or has used up its budget. */
  isDeciding?: true | undefined;
  /** The failure workflow of its latest failure, until it is recovered itself. */
  follower?: { readonly id: string; readonly atMs: number } | undefined;
  /** A random mark that tells the definition's references to secrets from the same text in an input. See secrets.ts. */
  seal?: string | undefined;
  /** How many mocks of each reference are used up. */
  mocked?: Record<string, number> | undefined;
}

export function readMemo(stored: object | undefined): Memo {
  return Object.assign({ count: 0, due: stored === undefined ? [[0]] : [], scripts: {} }, stored);
}

const Mock = z.object({ status: z.string().default("COMPLETED"), output: PayloadSchema.nullish() });

/** What tasks give in a test, in place of their work. */
export interface TestRequest {
  readonly taskRefToMockOutput?:
    | Readonly<Record<string, z.infer<typeof Mock>[]>>
    | null
    | undefined;
  readonly subWorkflowTestRequest?: Readonly<Record<string, TestRequest>> | null | undefined;
}

export const TestRequest: z.ZodType<TestRequest> = z.lazy(() =>
  z.object({
    taskRefToMockOutput: z.record(z.string(), z.array(Mock)).nullish(),
    subWorkflowTestRequest: z.record(z.string(), TestRequest).nullish(),
  }),
);

/** What an execution gets at its start besides its input. */
export interface Given {
  readonly taskToDomain?: Readonly<Record<string, string>> | undefined;
  /** The event whose handler has started it. */
  readonly event?: string | undefined;
  readonly parentTaskId?: string | undefined;
  readonly isParentLegacy?: true | undefined;
  readonly parentRules?: number | undefined;
  readonly seal?: string | undefined;
  /** Its definition stems from a caller who may not read secrets. */
  readonly hasNoSecrets?: true | undefined;
  readonly test?: TestRequest | undefined;
}

/** Ends the execution. */
export class Failure extends Error {
  readonly status: EndStatus;
  readonly task: Task | undefined;

  constructor(reason: string, status: EndStatus = "FAILED", task?: Task) {
    super(reason);
    this.status = status;
    this.task = task;
  }
}

/** A task whose retries and timeouts are those of a definition made with Baton's own API. Its job follows them. */
export const NATIVE: ConductorTaskDef = { name: "", retryCount: 0, responseTimeoutSeconds: 0 };

const REASON_CHARACTERS_MAX = 10_000;
const parsedDefinitions = new WeakMap<object, ConductorTaskDef | undefined>();

export class Execution {
  readonly host: RunHost;
  readonly options: InterpreterOptions;
  readonly known: KnownDefinition;
  readonly tasks: TaskList;
  readonly memo: Memo;
  readonly given: Given;
  /** The tasks that have changed, each with its status before the decision. */
  readonly changed = new Map<Task, Status | undefined>();
  /** The tasks that have completed, until `refuseOutputs` has checked them. */
  readonly completed: Task[] = [];

  /** The execution's output. It is set only if the execution has ended in this decision. */
  output: Payload | undefined;
  /** The code of the error with which Baton has given the run up. */
  brokenCode: string | undefined;
  #input: { readonly text: string; readonly value: unknown } | undefined;

  constructor(host: RunHost, known: KnownDefinition, options: InterpreterOptions) {
    this.host = host;
    this.options = options;
    this.known = known;
    this.tasks = new TaskList(known.workflow, host.journal, host.readPayloads);
    this.memo = readMemo(host.memo);
    this.given = host.state.given ?? {};
  }

  /** The rules that it follows in place of the present ones, if any. */
  get legacy(): LegacyRules | undefined {
    return this.memo.isLegacy && this.options.legacy;
  }

  get version(): number {
    return this.host.run.version ?? this.known.workflow.version ?? 1;
  }

  get priority(): number {
    return this.host.state.jobDefaults?.priority ?? 0;
  }

  /** A run that was not started through Conductor's API has no `taskToDomain`, so the queues of its jobs serve as domains. */
  get taskToDomain(): Readonly<Record<string, string>> {
    return this.given.taskToDomain ?? this.host.state.jobDefaults?.queues ?? {};
  }

  /** Parsed once for a decision, as each branch of a fork can refer to it. */
  async input(): Promise<unknown> {
    const text = await this.host.input();
    if (this.#input?.text !== text) this.#input = { text, value: readJson(text) };
    return this.#input.value;
  }

  idOf(task: Parameters<typeof entryTaskId>[1]): string {
    return entryTaskId(this.host.run.id, task);
  }

  placeOf(task: Task): WorkAddress {
    return placeOf(task, this.known.names);
  }

  /** @param payloads JSON texts */
  add(task: Task, payloads: Readonly<Record<Side, string>>): void {
    this.changed.set(task, undefined);
    this.tasks.put(task, payloads);
  }

  change(task: Task, changes: Partial<Task>, payloads: Partial<Record<Side, object>> = {}): void {
    if (!this.changed.has(task)) this.changed.set(task, task.status);
    const wasOver = hasEnded(task);
    Object.assign(task, changes);
    if (task.reason !== undefined) task.reason = cutText(task.reason, REASON_CHARACTERS_MAX);
    if (hasEnded(task) && !wasOver) task.endMs = this.host.nowMs;
    const { input, output } = payloads;
    this.tasks.put(task, {
      ...(input && { input: JSON.stringify(input) }),
      ...(output && { output: JSON.stringify(output) }),
    });
  }

  /** Ends a task. @param end an absent output stays as it is */
  end(task: Task, { status, reason, output }: TaskEnd): void {
    this.change(task, { status, reason, checkMs: undefined }, output && { output });
    if (status === "COMPLETED") this.completed.push(task);
  }

  /** Ends a task whose job or child run may still be at work. */
  stop(task: Task, end: TaskEnd): void {
    // With `isCalled`, the job has ended already, and the task only waits for an update (`asyncComplete`).
    if (task.jobId !== undefined && task.isCalled !== true) this.host.cancelJob(task.jobId);
    if (task.child !== undefined) this.host.cancelRun(task.child.id);
    this.end(task, end);
  }

  /** @throws Failure when the definition has changed under the task */
  async definitionOf(task: Task): Promise<ConductorTask> {
    const definition = await this.tasks.definitionAt(task.path);
    if (definition === undefined) throw new Failure(`Task ${task.reference} has no definition.`);
    return definition;
  }

  /** The retries, timeouts and input template of a task. Without a definition, only a SIMPLE task outside of a dynamic fork is retried. */
  async policyOf(
    { type, fork, isPolled, name: chosenName }: Pick<Task, "type" | "fork" | "isPolled" | "name">,
    { name, taskDefinition }: ConductorTask,
  ): Promise<ConductorTaskDef> {
    if (taskDefinition) return taskDefinition;
    const none = { name: name ?? "", retryCount: 0, responseTimeoutSeconds: 0 };
    if (isOperator(type)) return none;
    // Conductor goes by the name in the workflow's definition, also for a DYNAMIC task that has chosen a task of another name.
    const declared = await this.#registered(name ?? "");
    if (declared !== undefined && (declared !== NATIVE || isPolled === true)) return declared;
    // Failing that, the chosen task counts if it was defined with Baton's own API, or in a dynamic fork or a legacy execution.
    const chosen = type === "DYNAMIC" ? await this.#registered(chosenName) : undefined;
    if (chosen === NATIVE || (chosen !== undefined && (fork ?? this.memo.isLegacy))) return chosen;
    if (type !== "SIMPLE") return none;
    // Without `retryCount`, Conductor's default applies.
    return fork === undefined ? { name: none.name } : { name: none.name, retryCount: 0 };
  }

  /** The definition whose schemas apply to a task. A DYNAMIC task without one has that of the task which it has chosen. */
  async schemasOf(task: Task): Promise<ConductorTaskDef | undefined> {
    const { name, taskDefinition } = (await this.tasks.definitionAt(task.path)) ?? {};
    return taskDefinition ?? (await this.#registered(name ?? "")) ?? this.#registered(task.name);
  }

  /** Whether another attempt of a task that has failed could repeat an effect that must happen at most once. */
  async isInDoubt({ isInDoubt, isPolled, jobId, name }: Task): Promise<boolean> {
    if (isPolled !== true || jobId === undefined) return false;
    // `isInDoubt` is unset if a timeout or a termination has ended the task before its job. That job may still have had its effect.
    return isInDoubt ?? isAtMostOnce(await this.host.taskDefinition(name));
  }

  async #registered(name: string): Promise<ConductorTaskDef | undefined> {
    const isName = checkWorkName("name", name) === undefined;
    const task = isName ? await this.host.taskDefinition(name) : undefined;
    if (task === undefined || isWithoutDefinition(task)) return undefined;
    const { origin } = task;
    if (origin === undefined) return NATIVE;
    if (!parsedDefinitions.has(origin)) {
      parsedDefinitions.set(origin, ConductorTaskDef.safeParse(origin).data);
    }
    return parsedDefinitions.get(origin);
  }
}

export interface TaskEnd {
  readonly status: Status;
  readonly reason?: string | undefined;
  readonly output?: Payload | object | undefined;
}

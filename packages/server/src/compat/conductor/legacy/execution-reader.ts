/** Rebuilds the tasks of a translated execution from its steps, jobs and child runs. */
import { canonicalJson, readJson } from "../../../base/json/exact-json.ts";
import type { SystemType } from "../../../workflows/definitions/domain/program.ts";
import type { StepState } from "../../../workflows/runs/domain/run-state.ts";
import type { RunView, StepView, StepWorkView } from "../../../workflows/runs/domain/run-view.ts";
import { StepProblem } from "../../../workflows/definitions/domain/step-problem.ts";
import { isAsync, typeOf, type ConductorTask } from "../domain/definition.ts";
import {
  ofJob,
  outputOf,
  statusOfError,
  workflowStatus,
  type Attempt,
  type ExecutedTask,
  type Execution,
  type ExecutionFacts,
  type TaskStatus,
  type Work,
  type WorkflowStatus,
} from "../domain/execution.ts";
import { knownDefinition, type KnownDefinition } from "../domain/known-definition.ts";
import { memberOf } from "../domain/references.ts";
import { shownWorkflow, shownWorkflowTask } from "../domain/shown-definition.ts";
import { asObject, caseOutput, parseJson, systemOutput } from "../domain/system-output.ts";
import { stepTaskId } from "../domain/task-id.ts";
import { forkGiven } from "./dynamic-fork.ts";
import { isSystemType, planFork, type PlannedFork } from "./forked-tasks.ts";
import { resolveLegacy } from "./legacy-parameters.ts";

/** Steps that did not begin are no tasks yet. */
const STATUS_OF_STEP: Readonly<Partial<Record<StepState, TaskStatus>>> = {
  running: "IN_PROGRESS",
  succeeded: "COMPLETED",
  failed: "FAILED",
  ignored: "COMPLETED_WITH_ERRORS",
  cancelled: "CANCELED",
};

export class ExecutionReader {
  readonly #facts: ExecutionFacts;
  readonly #definition: KnownDefinition;
  readonly #steps: ReadonlyMap<string, StepView>;
  readonly #work: ReadonlyMap<string, readonly StepWorkView[]>;
  /** What was shown of the work of each step. */
  readonly #shown = new Map<string, number>();
  readonly #scope: Map<string, unknown>;
  readonly #tasks: ExecutedTask[] = [];

  constructor(facts: ExecutionFacts, definition: KnownDefinition) {
    const { run } = facts;
    // What ran before a restart is not shown.
    const work = facts.work.filter(({ id }) => {
      const at = facts.jobs.get(id)?.createdAt ?? facts.children.get(id)?.startedAt;
      return at === undefined || at >= run.startedAt;
    });
    this.#facts = facts;
    this.#definition = definition;
    this.#steps = new Map(run.steps.map((step) => [step.name, step]));
    this.#work = Map.groupBy(work, ({ step }) => step);
    const workflow = {
      input: parseJson(run.input),
      variables: run.variables,
      workflowId: run.id,
      correlationId: run.correlationId,
      parentWorkflowId: run.parentId,
      workflowType: run.workflow,
      version: run.workflowVersion ?? 1,
      schemaVersion: 2,
      status: "RUNNING",
      createTime: run.startedAt.getTime(),
      startTime: run.startedAt.getTime(),
    };
    this.#scope = new Map<string, unknown>([["workflow", workflow]]);
  }

  read(): Execution {
    const { run } = this.#facts;
    const { tasks, outputParameters } = this.#definition.workflow;
    this.#list(tasks, undefined);
    return { tasks: this.#tasks, output: this.#output(run, outputParameters ?? {}) };
  }

  /** Made of whatever there is, also when the workflow failed; without parameters, it is that of the last task. */
  #output(run: RunView, parameters: object): object {
    if (run.state === "running") return {};
    const last = this.#tasks.findLast(({ status }) => status !== "SKIPPED");
    if (last?.taskType === "TERMINATE") return last.outputData;
    if (Object.keys(parameters).length === 0) return last?.outputData ?? {};
    if (run.output !== undefined) return outputOf(run);
    return asObject(resolveLegacy(parameters, this.#scope));
  }

  #list(tasks: readonly ConductorTask[], loop: LoopPlace | undefined): void {
    for (const [index, task] of tasks.entries()) {
      const fork = tasks[index - 1];
      if (fork !== undefined && typeOf(task) === "JOIN") this.#openJoin(task, fork, loop);
      this.#task(task, loop);
    }
  }

  /** Conductor's JOIN begins with its fork. Here its step begins when the branches have ended; one that never does has failed. */
  #openJoin(task: ConductorTask, fork: ConductorTask, loop: LoopPlace | undefined): void {
    const step = this.#steps.get(this.#nameOf(task));
    const forked = this.#steps.get(this.#nameOf(fork));
    if (step === undefined || STATUS_OF_STEP[step.state] !== undefined) return;
    if (forked === undefined || STATUS_OF_STEP[forked.state] === undefined) return;
    const { state } = this.#facts.run;
    const status = state === "running" ? "IN_PROGRESS" : state === "failed" ? "FAILED" : "CANCELED";
    this.#join(
      task,
      loop,
      this.#ofStep(task, { ...step, startedAt: forked.startedAt }, status, loop),
    );
  }

  #task(task: ConductorTask, loop: LoopPlace | undefined): void {
    const name = this.#nameOf(task);
    const step = this.#steps.get(name);
    // The steps of a case that was not chosen are skipped, too.
    if (step?.state === "skipped" && step.block === undefined) {
      const skipped = this.#ofStep(task, step, "SKIPPED", loop);
      return this.#add(task, loop, skipped, { inputData: {}, outputData: {} });
    }
    // In earlier iterations of a loop it has run, whatever it does now.
    const isPast = loop !== undefined && loop.iteration < loop.count;
    const status = step && (isPast ? "COMPLETED" : STATUS_OF_STEP[step.state]);
    if (step === undefined || status === undefined) return;
    const attempt = this.#ofStep(task, step, status, loop);
    const input = asObject(resolveLegacy(task.inputParameters ?? {}, this.#scope));
    const type = typeOf(task);
    if (task.mock !== undefined) {
      const taskType = type === "SIMPLE" ? (task.name ?? type) : type;
      const outputData = task.mock.output;
      return this.#add(task, loop, attempt, { taskType, inputData: input, outputData });
    }
    switch (type) {
      case "FORK_JOIN":
      case "FORK":
        this.#add(task, loop, attempt, { ...FORK, inputData: {}, outputData: {} });
        for (const branch of task.forkTasks ?? []) this.#list(branch, loop);
        return;
      case "FORK_JOIN_DYNAMIC":
        return this.#dynamicFork(task, loop, attempt, input);
      case "SWITCH":
      case "DECISION":
        return this.#switch(task, loop, attempt, input);
      case "DO_WHILE":
        return this.#loop(task, step, attempt, input);
      case "JOIN":
        return this.#join(task, loop, attempt);
      case "SUB_WORKFLOW":
        return this.#subWorkflow(task, loop, attempt, input);
      case "NOOP":
      case "SET_VARIABLE":
      case "TERMINATE":
      case "WAIT":
      case "HUMAN": {
        const end = memberOf(input, ["workflowOutput"]);
        const outputData = asObject(type === "TERMINATE" ? end : step.output);
        return this.#add(task, loop, attempt, { inputData: input, outputData });
      }
      default:
        return this.#jobs(task, loop, step, input);
    }
  }

  /** Each attempt is a task. */
  #jobs(task: ConductorTask, loop: LoopPlace | undefined, step: StepView, input: object): void {
    const type = typeOf(task);
    const works = this.#take(this.#nameOf(task), loop);
    const status = STATUS_OF_STEP[step.state] ?? "COMPLETED";
    if (works.length === 0) {
      const attempt = this.#ofStep(task, step, status, loop);
      const updated = isAsync(task) &&
        step.output !== undefined && { outputData: asObject(step.output) };
      return this.#add(task, loop, attempt, { ...this.#computed(task, step, input), ...updated });
    }
    let retryCount = 0;
    let retriedTaskId: string | undefined;
    for (const work of works) {
      work.attempts.forEach((own, index) => {
        // A retry by hand makes another job.
        const attempt = {
          ...own,
          retryCount,
          retriedTaskId,
          retried: own.retried || work !== works.at(-1),
        };
        retryCount += 1;
        retriedTaskId = own.taskId;
        const isIgnored = status === "COMPLETED_WITH_ERRORS" && !attempt.retried;
        const shown = isIgnored ? { ...attempt, status } : attempt;
        const output = work.outputs[index];
        if (isSystemType(type)) {
          const made = systemAttempt(type, shown, output);
          // Scripts and filters got the whole input as it was then.
          const then = SCRIPTS.has(type) ? memberOf(work.input, ["input"]) : undefined;
          const given = asObject(then ?? input);
          return this.#add(task, loop, made, { ...this.#computed(task, step, given), ...made });
        }
        const taskType = type === "SIMPLE" || type === "DYNAMIC" ? work.task : type;
        const inputData = asObject(work.input);
        const made = { taskType, inputData, outputData: asObject(output) };
        this.#add(task, loop, shown, {
          ...made,
          ...(type === "DYNAMIC" && { taskDefName: taskType }),
        });
      });
    }
  }

  /** Of a task that Conductor runs itself, as far as its input tells. */
  #computed(
    task: ConductorTask,
    step: StepView,
    input: object,
  ): Pick<ExecutedTask, "inputData" | "outputData"> & Partial<ExecutedTask> {
    const { run } = this.#facts;
    const { joinOn = [], defaultExclusiveJoinTask = [] } = task;
    switch (typeOf(task)) {
      case "INLINE": {
        const parameter = memberOf(input, ["expression"]);
        const result = typeof parameter === "string" ? memberOf(input, [parameter]) : undefined;
        return { inputData: input, outputData: { result } };
      }
      case "EVENT": {
        const { workflow: name, workflowVersion: version = 1, correlationId = null } = run;
        const facts = { name, version, workflowId: run.id, correlationId };
        const inputData = { ...input, asyncComplete: false, sink: task.sink };
        return { inputData, outputData: eventOutput(task, input, facts) };
      }
      case "START_WORKFLOW":
        return { inputData: input, outputData: { workflowId: memberOf(step.output, ["runId"]) } };
      case "EXCLUSIVE_JOIN": {
        const inputData = { joinOn, defaultExclusiveJoinTask };
        const members = [...(joinOn ?? []), ...(defaultExclusiveJoinTask ?? [])];
        const first = members.map((one) => this.#scope.get(one)).find((one) => one !== undefined);
        const outputData = asObject(memberOf(first, ["output"]));
        return { taskDefName: "EXCLUSIVE_JOIN", inputData, outputData };
      }
      case "HTTP":
        return { inputData: { asyncComplete: false, ...input }, outputData: {} };
      default:
        return { inputData: input, outputData: {} };
    }
  }

  #switch(task: ConductorTask, loop: LoopPlace | undefined, attempt: Attempt, input: object): void {
    const { evaluatorType, expression, caseValueParam, decisionCases, defaultCase } = task;
    const parameter = typeOf(task) === "DECISION" ? caseValueParam : expression;
    const helper = this.#take(`${this.#nameOf(task)}__case`, loop).at(-1);
    const simple = /^\s*\$\.(\w+)\s*;?\s*$/.exec(parameter ?? "")?.[1] ?? parameter ?? "";
    const value =
      helper === undefined || evaluatorType === "value-param"
        ? memberOf(input, [simple])
        : helper.outputs.at(-1);
    const label = typeof value === "string" ? value : canonicalJson(value ?? null);
    const branch = decisionCases?.[label] ?? defaultCase ?? [];
    // Conductor's ends before the tasks of its case begin.
    const { startTime, endTime } = attempt;
    const done = { ...attempt, status: "COMPLETED", endTime: endTime || startTime } as const;
    this.#add(
      task,
      loop,
      { ...done, reasonForIncompletion: undefined },
      {
        taskDefName: typeOf(task),
        inputData: { ...input, case: label, ...(branch.length > 0 && { hasChildren: "true" }) },
        outputData: caseOutput(task, label),
      },
    );
    this.#list(branch, loop);
  }

  #loop(task: ConductorTask, step: StepView, attempt: Attempt, input: object): void {
    const reference = task.taskReferenceName;
    const count = step.iteration ?? 0;
    const items = resolveLegacy(task.items, this.#scope) ?? memberOf(input, ["_items"]);
    const at = this.#tasks.length;
    const bodies = task.loopOver ?? [];
    let output: Record<string, unknown> = { iteration: count };
    for (let iteration = 1; iteration <= count; iteration += 1) {
      const index = iteration - 1;
      const item = Array.isArray(items) && { loopItem: listOf(items)[index], loopIndex: index };
      this.#scope.set(reference, { input, output: { ...output, ...item, iteration } });
      const from = this.#tasks.length;
      this.#list(bodies, { iteration, count });
      const outputs = this.#tasks
        .slice(from)
        .filter(({ outputData }) => Object.keys(outputData).length > 0)
        .map(({ workflowTask, outputData }) => [workflowTask?.taskReferenceName, outputData]);
      output = { ...output, ...item, [iteration]: Object.fromEntries(outputs) };
    }
    const own = this.#made(task, undefined, attempt, { inputData: input, outputData: output });
    this.#tasks.splice(at, 0, { ...own, iteration: count, loopOverTask: true });
  }

  #join(task: ConductorTask, loop: LoopPlace | undefined, attempt: Attempt): void {
    const joinOn = task.joinOn ?? [];
    const list = this.#dynamicRefs ?? joinOn;
    this.#dynamicRefs = undefined;
    const outputs = list.map((one) => [one, memberOf(this.#scope.get(one), ["output"])] as const);
    const status: TaskStatus = "COMPLETED_WITH_ERRORS";
    const hasErrors = list.some((one) => memberOf(this.#scope.get(one), ["status"]) === status);
    this.#add(task, loop, attempt, {
      ...(hasErrors && attempt.status === "COMPLETED" && { status }),
      taskDefName: "JOIN",
      inputData: { joinOn: list },
      outputData: Object.fromEntries(
        outputs.filter(([, output]) => Object.keys(asObject(output)).length > 0),
      ),
    });
  }

  /** Of the dynamic fork whose JOIN comes next. */
  #dynamicRefs: readonly string[] | undefined;

  #dynamicFork(
    task: ConductorTask,
    loop: LoopPlace | undefined,
    attempt: Attempt,
    input: object,
  ): void {
    const name = this.#nameOf(task);
    const forked = plannedFork(task, input, this.#scope);
    const definitions = forked?.defs ?? [];
    const references = definitions.map((one) => one.taskReferenceName);
    this.#add(task, loop, attempt, {
      ...FORK,
      // Conductor's ends before its branches begin.
      ...(forked && {
        status: "COMPLETED",
        endTime: attempt.startTime,
        reasonForIncompletion: undefined,
      }),
      inputData: {
        ...input,
        forkedTaskDefs: definitions.map((one) => shownWorkflowTask(one)),
        forkedTasks: references,
      },
      outputData: {},
    });
    const ends = new Map<string | undefined, ExecutedTask>();
    for (const [step, kind] of [
      [name, "tasks"],
      [`${name}__system`, "system"],
      [`${name}__workflows`, "workflows"],
      [`${name}__given`, "given"],
    ] as const) {
      const members = forked?.[kind] ?? [];
      const branches = (this.#work.get(step) ?? []).toSorted(
        (left, right) => (left.branch ?? 0) - (right.branch ?? 0),
      );
      for (const { id, branch = 0 } of branches) {
        const own = this.#facts.branches.get(id);
        if (own !== undefined) {
          this.#tasks.push(...own);
          const last = own.findLast(
            ({ iteration, taskType }) => iteration === 0 || taskType === "DO_WHILE",
          );
          if (last !== undefined) ends.set(members[branch]?.ref, last);
          continue;
        }
        const reference = members[branch]?.ref;
        const parsed = definitions.find((one) => one.taskReferenceName === reference);
        const work = this.#workOf(id);
        if (work === undefined || parsed === undefined) continue;
        work.attempts.forEach((one, index) => {
          const type = typeOf(parsed);
          const given = asObject(parsed.inputParameters);
          const inputData = type === "SUB_WORKFLOW" ? this.#subInput(parsed, given) : given;
          const output = work.outputs[index];
          const made = isSystemType(type)
            ? systemAttempt(type, one, output)
            : { ...one, outputData: asObject(output) };
          const isIgnored =
            parsed.optional === true && !made.retried && TRIED_AGAIN.has(made.status);
          const shown = isIgnored ? { ...made, status: "COMPLETED_WITH_ERRORS" as const } : made;
          const taskType = type === "SIMPLE" || type === "DYNAMIC" ? work.task : type;
          this.#add(parsed, loop, shown, { taskType, inputData, outputData: shown.outputData });
        });
      }
    }
    // The JOIN waits for the last task of each branch.
    this.#dynamicRefs = references.map((one) => ends.get(one)?.referenceTaskName ?? one);
    for (const { referenceTaskName, outputData } of ends.values()) {
      this.#scope.set(referenceTaskName, { output: outputData });
    }
  }

  #subWorkflow(
    task: ConductorTask,
    loop: LoopPlace | undefined,
    attempt: Attempt,
    input: object,
  ): void {
    const inputData = this.#subInput(task, input);
    const runs = this.#take(this.#nameOf(task), loop).flatMap(({ attempts, outputs }) =>
      attempts.map((one, index) => ({ ...one, outputData: asObject(outputs[index]) })),
    );
    if (runs.length === 0) {
      return this.#add(task, loop, attempt, { inputData, outputData: {} });
    }
    const { taskId, status } = attempt;
    const ofStep = (status === "COMPLETED_WITH_ERRORS" || status === "TIMED_OUT") && { status };
    runs.forEach(({ outputData, ...run }, index) => {
      // The last one has the id by which the task is found.
      const own =
        index === runs.length - 1 ? { ...run, taskId, ...ofStep } : { ...run, retried: true };
      this.#add(task, loop, { ...own, retryCount: index }, { inputData, outputData });
    });
  }

  #subInput(task: ConductorTask, input: object): object {
    const { name, version, workflowDefinition, taskToDomain } = task.subWorkflowParam ?? {};
    const inner = knownDefinition(workflowDefinition)?.workflow;
    return {
      subWorkflowDefinition: inner === undefined ? null : shownWorkflow(inner),
      workflowInput: input,
      subWorkflowTaskToDomain: taskToDomain ?? null,
      idempotencyKey: null,
      subWorkflowName: resolveLegacy(name ?? task.name, this.#scope),
      priority: null,
      subWorkflowVersion: inner === undefined ? (version ?? 1) : null,
      idempotencyStrategy: null,
    };
  }

  /** The work of a step in this iteration: that which failed, and what came after it. */
  #take(name: string, loop: LoopPlace | undefined): readonly Work[] {
    const all = this.#work.get(name) ?? [];
    const chains: Work[][] = [[]];
    for (const { id } of all) {
      const work = this.#workOf(id);
      if (work === undefined) continue;
      chains.at(-1)?.push(work);
      const status = work.attempts.at(-1)?.status;
      if (status === undefined || !TRIED_AGAIN.has(status)) chains.push([]);
    }
    const full = chains.filter((chain) => chain.length > 0);
    if (loop === undefined) return full.at(-1) ?? [];
    const isRunning = STATUS_OF_STEP[this.#steps.get(name)?.state ?? "pending"] !== undefined;
    // What an earlier start of the run left is not shown.
    const first = Math.max(0, full.length - loop.count + (isRunning ? 0 : 1));
    const next = this.#shown.get(name) ?? first;
    this.#shown.set(name, next + 1);
    return full[next] ?? [];
  }

  #workOf(id: string): Work | undefined {
    const { jobs, attempts, children } = this.#facts;
    const job = jobs.get(id);
    if (job !== undefined) return ofJob(job, attempts.get(id) ?? []);
    const child = children.get(id);
    return child && ofChild(child);
  }

  #ofStep(
    task: ConductorTask,
    step: StepView,
    status: TaskStatus,
    loop: LoopPlace | undefined,
  ): Attempt {
    const startMs = (step.startedAt ?? this.#facts.run.startedAt).getTime();
    const endMs = status === "IN_PROGRESS" ? 0 : (step.finishedAt?.getTime() ?? startMs);
    const suffix = loop === undefined ? "" : `__${loop.iteration}`;
    return {
      taskId: stepTaskId(this.#facts.run.id, task.taskReferenceName + suffix),
      status:
        status === "FAILED" && step.kind !== "loop" ? statusOfError(step.error?.code) : status,
      scheduledTime: startMs,
      startTime: startMs,
      endTime: endMs,
      updateTime: Math.max(startMs, endMs),
      retryCount: 0,
      retried: false,
      reasonForIncompletion: step.error?.message,
    };
  }

  #add(
    task: ConductorTask,
    loop: LoopPlace | undefined,
    attempt: Attempt,
    more: Partial<ExecutedTask> & Pick<ExecutedTask, "inputData" | "outputData">,
  ): void {
    this.#tasks.push(this.#made(task, loop, attempt, more));
  }

  #made(
    task: ConductorTask,
    loop: LoopPlace | undefined,
    attempt: Attempt,
    more: Partial<ExecutedTask> & Pick<ExecutedTask, "inputData" | "outputData">,
  ): ExecutedTask {
    const { taskReferenceName: reference, name } = task;
    const { inputData: input, outputData: output } = more;
    this.#scope.set(reference, { input, output, status: attempt.status, taskId: attempt.taskId });
    return {
      taskType: typeOf(task),
      taskDefName: name ?? typeOf(task),
      referenceTaskName: loop === undefined ? reference : `${reference}__${loop.iteration}`,
      iteration: loop?.iteration ?? 0,
      loopOverTask: loop !== undefined,
      workflowTask: task,
      ...attempt,
      ...more,
    };
  }

  #nameOf({ taskReferenceName }: ConductorTask): string {
    return this.#definition.names.get(taskReferenceName) ?? taskReferenceName;
  }
}

/** @returns undefined when its input does not say what to run: its step failed with the reason */
function plannedFork(
  task: ConductorTask,
  input: object,
  scope: ReadonlyMap<string, unknown>,
): PlannedFork | undefined {
  const earlier = (names: readonly string[]): Readonly<Record<string, unknown>> =>
    Object.fromEntries(
      names.filter((name) => scope.has(name)).map((name) => [name, scope.get(name)]),
    );
  try {
    return planFork(forkGiven(task, input, scope.get("workflow")), earlier);
  } catch (error) {
    if (error instanceof StepProblem) return undefined;
    throw error;
  }
}

/** A script that failed is not tried again; no worker of the user ran it. */
function systemAttempt(
  type: SystemType,
  attempt: Attempt,
  output: unknown,
): Attempt & Pick<ExecutedTask, "outputData"> {
  const isScript = type !== "HTTP";
  const hasFailed =
    isScript && type !== "JSON_JQ_TRANSFORM" && attempt.status === "FAILED" && !attempt.retried;
  return {
    ...attempt,
    ...(hasFailed && { status: "FAILED_WITH_TERMINAL_ERROR" }),
    ...(isScript && { workerId: undefined }),
    outputData: systemOutput(type, output, attempt.reasonForIncompletion),
  };
}

/** One iteration of a loop, of so many. */
interface LoopPlace {
  readonly iteration: number;
  readonly count: number;
}

/** Behind these, more work of a step is another attempt, not another iteration. */
const TRIED_AGAIN: ReadonlySet<TaskStatus> = new Set([
  ...(["FAILED", "FAILED_WITH_TERMINAL_ERROR", "CANCELED", "TIMED_OUT"] as const),
]);

const SCRIPTS: ReadonlySet<string> = new Set(["INLINE", "LAMBDA", "JSON_JQ_TRANSFORM"]);

const FORK = { taskType: "FORK", taskDefName: "FORK" } as const;

function ofChild(child: RunView): Work {
  const { id, startedAt, finishedAt, error } = child;
  const startTime = startedAt.getTime();
  const endTime = finishedAt?.getTime() ?? 0;
  const status = workflowStatus(child);
  const attempt: Attempt = {
    taskId: stepTaskId(child.parentId ?? id, id),
    status: CHILD_STATUS[status],
    scheduledTime: startTime,
    startTime,
    endTime,
    updateTime: Math.max(startTime, endTime),
    retryCount: 0,
    retried: false,
    reasonForIncompletion: error?.message,
    subWorkflowId: id,
  };
  return {
    attempts: [attempt],
    task: child.workflow,
    input: readJson(child.input),
    outputs: [{ subWorkflowId: id, ...outputOf(child) }],
  };
}

const CHILD_STATUS = {
  RUNNING: "IN_PROGRESS",
  PAUSED: "IN_PROGRESS",
  COMPLETED: "COMPLETED",
  FAILED: "FAILED",
  TIMED_OUT: "TIMED_OUT",
  TERMINATED: "CANCELED",
} as const satisfies Record<WorkflowStatus, TaskStatus>;

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Of an EVENT: its payload, and where it came from. @param input also as a template @param facts also as templates */
function eventOutput(
  { taskReferenceName, sink, asyncComplete }: ConductorTask,
  input: object,
  facts: Readonly<Record<"name" | "version" | "workflowId" | "correlationId", unknown>>,
): object {
  const [provider, topic = taskReferenceName] = (sink ?? "").split(":");
  const isOwn = provider === "conductor";
  return {
    ...input,
    event_produced: isOwn ? `conductor:${String(facts.name)}:${topic}` : sink,
    asyncComplete: asyncComplete === true,
    sink,
    workflowType: facts.name,
    workflowVersion: facts.version,
    workflowInstanceId: facts.workflowId,
    correlationId: facts.correlationId,
    taskToDomain: {},
  };
}

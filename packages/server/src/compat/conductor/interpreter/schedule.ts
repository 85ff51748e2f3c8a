/** Makes tasks of their definitions. A fork comes with the first task of each branch and its JOIN, a switch with that of its case. */
import { RUN_GATHERED_BYTES_MAX } from "../../../base/limits.ts";
import { EXECUTIONS_MAX } from "../../../workflows/definitions/domain/program.ts";
import { typeOf, type ConductorTask } from "../domain/definition.ts";
import { looseText, memberOf } from "../domain/references.ts";
import { caseOutput } from "../domain/system-output.ts";
import { childInput } from "./children.ts";
import { Failure, type Execution } from "./execution.ts";
import { forkBranches } from "./fork-branches.ts";
import { asPayload, asText, resolve } from "./resolve.ts";
import { evaluate, type Evaluated } from "./scripts.ts";
import { keyOf, type Payload } from "./task-list.ts";
import {
  beside,
  isFork,
  isOperator,
  isScript,
  isSwitch,
  iterationOf,
  type Path,
  type Task,
} from "./task.ts";
import { refuseUnsupportedTasks } from "./unsupported.ts";

const OTHER_SYSTEM_TYPES: ReadonlySet<string> = new Set([
  ...["SUB_WORKFLOW", "START_WORKFLOW", "WAIT", "HUMAN", "HTTP", "EVENT"],
]);

type Place = Pick<Task, "path" | "fork">;
type Started = Omit<Task, "number" | "seq">;

/** Tasks that are scheduled together, or not at all. They do not see each other. */
export class Schedule {
  /** A switch waits for its script. */
  isWaiting = false;
  readonly #execution: Execution;
  readonly #added: { task: Task; input: string; output: string }[] = [];
  readonly #paths = new Set<string>();

  constructor(execution: Execution) {
    this.#execution = execution;
  }

  get count(): number {
    return this.#added.length;
  }

  commit(): void {
    const execution = this.#execution;
    for (const { task, ...payloads } of this.#added) {
      execution.add(task, payloads);
      if (isSwitch(task.type)) delete execution.memo.scripts[keyOf(task.path)];
    }
    execution.memo.count += this.count;
  }

  /** Schedules what follows a task. @throws Failure */
  async after({ path, fork }: Place): Promise<void> {
    const next = await this.#execution.tasks.after(path);
    if (next === undefined) return;
    const isSameList = next.length === path.length;
    await this.at({ path: next, ...(isSameList ? fork && { fork } : this.#forkAround(next)) });
  }

  /** Schedules the task at a path, unless it exists. @throws Failure */
  async at(place: Place): Promise<void> {
    const { tasks } = this.#execution;
    const existing = tasks.at(place.path);
    if ((existing && existing.isRetried !== true) || this.#paths.has(keyOf(place.path))) return;
    const definition = await tasks.definitionAt(place.path);
    if (definition === undefined) return;
    if (tasks.isSkipped(definition.taskReferenceName)) return this.after(place);
    const task = {
      ...this.#taskOf(definition, place),
      retryCount: (existing?.retryCount ?? -1) + 1,
    };
    if (isFork(task.type)) return this.#fork(task, definition);
    if (isSwitch(task.type)) return this.#switch(task, definition);
    return this.#single(task, definition);
  }

  /** Schedules the next attempt of a task. @throws Failure */
  async again(task: Task, changes: Partial<Task>): Promise<void> {
    const execution = this.#execution;
    const definition = await execution.definitionOf(task);
    const { path, reference, type, name, isPolled, isOptional, isPermissive, fork, priority } =
      task;
    const next: Started = {
      ...{ path, reference, type, name, priority, dueMs: task.dueMs },
      ...{ ...(isPolled && { isPolled }), ...(isOptional && { isOptional }) },
      ...{ ...(isPermissive && { isPermissive }), ...(fork && { fork }) },
      ...{ status: "SCHEDULED", retryCount: task.retryCount + 1, retryOf: task.number },
      retryOfEpoch: task.epoch,
      ...{ scheduledMs: execution.host.nowMs, delaySeconds: task.delaySeconds, ...changes },
    };
    const fresh = await this.#input(next, definition);
    this.#add(next, { ...(await execution.tasks.input(task)), ...fresh });
  }

  async #single(task: Started, definition: ConductorTask): Promise<void> {
    const execution = this.#execution;
    const { joinOn, defaultExclusiveJoinTask, sink, asyncComplete } = definition;
    const running = { ...task, status: "IN_PROGRESS", startMs: task.scheduledMs } as const;
    switch (task.type) {
      case "JOIN":
        return this.#add(running, await this.#joinInput(task, definition));
      case "EXCLUSIVE_JOIN":
        return this.#add(running, {
          joinOn: joinOn ?? [],
          defaultExclusiveJoinTask: defaultExclusiveJoinTask ?? [],
        });
      case "NOOP":
        return this.#add(running, {});
      case "SUB_WORKFLOW": {
        const input = await this.#input(task, definition);
        const { priority } = definition.subWorkflowParam ?? {};
        const own = typeof priority === "number" ? { ...task, priority } : task;
        return this.#add(
          delayed(own, definition),
          await childInput(execution, own, definition, input),
        );
      }
      case "DYNAMIC": {
        const parameter = definition.dynamicTaskNameParam ?? "";
        const name = memberOf(await this.#input(task, definition), [parameter]) ?? undefined;
        if (name === undefined) {
          throw new Failure(`Cannot map a dynamic task: its input ${parameter} names no task.`);
        }
        const named = delayed({ ...task, name: looseText(name) }, definition);
        return this.#add(named, await this.#input(named, definition));
      }
      case "HTTP":
      case "EVENT": {
        const own = {
          asyncComplete: asyncComplete === true,
          ...(task.type === "EVENT" && { sink }),
        };
        const inputParameters = { ...definition.inputParameters, ...own };
        const input = await this.#input(task, { ...definition, inputParameters });
        return this.#add(task.type === "HTTP" ? delayed(task, definition) : task, input);
      }
      default: {
        const isQueued = task.isPolled ?? ["START_WORKFLOW", "KAFKA_PUBLISH"].includes(task.type);
        return this.#add(
          isQueued ? delayed(task, definition) : running,
          await this.#input(task, definition),
        );
      }
    }
  }

  async #joinInput(
    { path }: Started,
    { joinOn, inputParameters }: ConductorTask,
  ): Promise<Payload> {
    const { tasks } = this.#execution;
    const before = beside(path, -1);
    const fork = await tasks.definitionAt(before);
    if (fork?.type !== "FORK_JOIN_DYNAMIC") return { joinOn: joinOn ?? [] };
    const branches = await tasks.branchesOf(before);
    return {
      ...inputParameters,
      joinOn: branches.map((one) => memberOf(one, ["taskReferenceName"])),
    };
  }

  async #fork(task: Started, definition: ConductorTask): Promise<void> {
    const { tasks, known } = this.#execution;
    const joinPlace = { ...task, path: beside(task.path, 1) };
    const join = await tasks.definitionAt(joinPlace.path);
    if (join?.type !== "JOIN") {
      throw new Failure(
        "Fork task definition is not followed by a join task.  Check the blueprint",
      );
    }
    const input = await this.#input(task, definition);
    const { scheduledMs: nowMs, path } = task;
    const fork = {
      ...task,
      status: "COMPLETED",
      startMs: nowMs,
      endMs: nowMs,
      isExecuted: true,
    } as const;
    if (task.type !== "FORK_JOIN_DYNAMIC") {
      this.#add(fork, input);
      for (const index of (definition.forkTasks ?? []).keys()) {
        await this.at({ ...task, path: [...path, String(index), 0] });
      }
      return this.at(joinPlace);
    }
    const branches = this.#branches(task, definition, input);
    await refuseUnsupportedTasks(this.#execution, branches);
    const forkedTasks = branches.map((one) => one.taskReferenceName);
    this.#add(fork, { forkedTasks, forkedTaskDefs: branches, ...input });
    tasks.forked.set(keyOf(path), branches);
    const step = task.fork?.[0] ?? known.names.get(task.reference) ?? "";
    const joinOn: string[] = [];
    for (const index of branches.keys()) {
      await this.at({ path: [...path, String(index), 0], fork: [step, index] });
      joinOn.push(this.#added.at(-1)?.task.reference ?? "");
    }
    if (tasks.isSkipped(join.taskReferenceName)) return;
    const joining = {
      ...this.#taskOf(join, joinPlace),
      status: "IN_PROGRESS",
      startMs: nowMs,
    } as const;
    this.#add(joining, { ...join.inputParameters, joinOn });
  }

  #branches(task: Started, definition: ConductorTask, input: Payload): readonly ConductorTask[] {
    const { tasks, memo } = this.#execution;
    const isFirst = !tasks.all.values().some(({ type }) => type === "FORK_JOIN_DYNAMIC");
    const branches = forkBranches(definition, input, {
      isFirst: memo.isLegacy ?? isFirst,
      forkId: this.#nextId(task),
      isSystemType: (type) => this.#isSystemType(type),
    });
    if (memo.isLegacy) return branches;
    const names = new Set<string>();
    for (const { taskReferenceName: name } of branches) {
      if (names.has(name) || (tasks.named(name) !== undefined && iterationOf(task.path) === 0)) {
        throw new Failure(
          `The dynamic fork ${task.reference} attempted to create a duplicate task reference name: ${name}`,
        );
      }
      names.add(name);
    }
    return branches;
  }

  async #switch(task: Started, definition: ConductorTask): Promise<void> {
    const input = await this.#input(task, definition);
    const evaluated = this.#caseOf(task, definition, input);
    const running = { ...task, status: "IN_PROGRESS", startMs: task.scheduledMs } as const;
    if (evaluated === undefined) {
      this.isWaiting = true;
      return;
    }
    const isDecision = task.type === "DECISION";
    if ("problem" in evaluated) {
      if (isDecision)
        throw new Failure(`Error while evaluating script: ${definition.caseExpression}`);
      return this.#add(
        { ...running, status: "FAILED", reason: evaluated.problem, endMs: task.scheduledMs },
        input,
      );
    }
    // An expression can give an object that names the case, and whose other members go into the output.
    const isRouting =
      !isDecision &&
      this.#execution.memo.rules !== undefined &&
      memberOf(evaluated.value, ["selectedCase"]) !== undefined;
    const routing = isRouting ? asPayload(evaluated.value) : undefined;
    const label = asText(routing ? routing["selectedCase"] : evaluated.value);
    const cases = Object.entries(definition.decisionCases ?? {});
    const index = cases.findIndex(
      ([name, list]) => name === label && !(isDecision && list.length === 0),
    );
    const first = [...task.path, String(index), 0];
    const hasCase = (await this.#execution.tasks.definitionAt(first)) !== undefined;
    this.#add(
      { ...running, ...(hasCase && { hasCase }) },
      { ...(!isDecision && input), case: label, ...(hasCase && { hasChildren: "true" }) },
      {
        ...routing,
        ...caseOutput(
          definition,
          this.#execution.memo.isLegacy ? (evaluated.value ?? null) : label,
        ),
      },
    );
    await this.at({ ...task, path: first });
  }

  #caseOf(task: Started, definition: ConductorTask, input: Payload): Evaluated | undefined {
    const { evaluatorType, expression, caseExpression, caseValueParam } = definition;
    const isDecision = task.type === "DECISION";
    const hasCode = isDecision ? Boolean(caseExpression?.trim()) : evaluatorType !== "value-param";
    if (!hasCode)
      return { value: memberOf(input, [(isDecision ? caseValueParam : expression) ?? ""]) };
    const execution = this.#execution;
    const place = execution.placeOf({ ...task, number: 0, seq: 0 });
    return evaluate(
      execution,
      { path: task.path, place },
      (isDecision ? caseExpression : expression) ?? "",
      input,
    );
  }

  #taskOf(definition: ConductorTask, { path, fork }: Place): Started {
    const { taskReferenceName: reference, optional, permissive } = definition;
    const type = typeOf(definition);
    const isNamedByType = isFork(type) || isSwitch(type) || type.endsWith("JOIN");
    const typeName = isFork(type) ? "FORK" : type;
    return {
      ...{ path, reference, type, name: isNamedByType ? typeName : (definition.name ?? type) },
      ...(!this.#isSystemType(type) && { isPolled: true }),
      ...(optional === true && { isOptional: true }),
      ...(permissive === true && { isPermissive: true }),
      ...(fork && { fork }),
      ...{ status: "SCHEDULED", retryCount: 0, priority: this.#execution.priority },
      scheduledMs: this.#execution.host.nowMs,
    };
  }

  #isSystemType(type: string): boolean {
    if (type === "KAFKA_PUBLISH") return this.#execution.options.publishing.hasKafka;
    return isOperator(type) || isScript(type) || OTHER_SYSTEM_TYPES.has(type);
  }

  /** Of the task around the list that a path is in. */
  #forkAround(path: Path): Pick<Task, "fork"> {
    const { tasks } = this.#execution;
    const before = beside(path, -1);
    const fork = (
      tasks.at(before) ?? this.#added.find(({ task }) => keyOf(task.path) === keyOf(before))?.task
    )?.fork;
    return fork === undefined ? {} : { fork };
  }

  /** For the task that is added next. */
  async #input(task: Started, definition: ConductorTask): Promise<Payload> {
    const execution = this.#execution;
    const hasTemplate =
      task.isPolled ?? (isScript(task.type) || ["HTTP", "KAFKA_PUBLISH"].includes(task.type));
    return resolve(execution, definition.inputParameters, {
      taskId: this.#nextId(task),
      isForeign: task.fork !== undefined,
      template: hasTemplate
        ? (await execution.policyOf(task, definition)).inputTemplate
        : undefined,
    });
  }

  #nextId(task: Started): string {
    const { memo, host } = this.#execution;
    return this.#execution.idOf({
      ...task,
      number: memo.count + this.count + 1,
      epoch: host.epoch,
    });
  }

  #add(started: Started, given: Payload, output: object = {}): void {
    const { memo, tasks } = this.#execution;
    const number = memo.count + this.count + 1;
    if (number > EXECUTIONS_MAX)
      throw new Failure(`An execution can have at most ${EXECUTIONS_MAX} tasks.`);
    const input = JSON.stringify(given);
    if (input.length > RUN_GATHERED_BYTES_MAX) {
      throw new Failure(
        `The input of ${started.reference} has more than ${RUN_GATHERED_BYTES_MAX} characters.`,
      );
    }
    const task = {
      ...(!started.isPolled && { startMs: started.scheduledMs }),
      ...started,
      number,
      epoch: this.#execution.host.epoch,
      seq: (tasks.last?.seq ?? 0) + this.count + 1,
    };
    this.#paths.add(keyOf(task.path));
    this.#added.push({ task, input, output: JSON.stringify(output) });
  }
}

function delayed(task: Started, { startDelay }: ConductorTask): Started {
  if (!startDelay) return task;
  const notBeforeMs = task.scheduledMs + startDelay * 1_000;
  const isShown = task.type === "SIMPLE" || task.type === "DYNAMIC";
  return {
    ...task,
    notBeforeMs,
    callbackSeconds: startDelay,
    ...(isShown && { delaySeconds: startDelay }),
  };
}

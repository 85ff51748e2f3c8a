/** What a dynamic fork runs, found out while the workflow runs, and what its JOIN makes of the results. */
import { isJsonObject } from "../../../base/json/exact-json.ts";
import { SYSTEM_TYPES, type SystemType } from "../../../workflows/definitions/domain/program.ts";
import { StepProblem } from "../../../workflows/definitions/domain/step-problem.ts";
import { allTasks, mapTasks, readTask, typeOf, type ConductorTask } from "../domain/definition.ts";
import { legacyCall } from "./legacy-call.ts";
import { literal, rootsIn, type Scope } from "../domain/parameters.ts";
import { looseText, memberOf } from "../domain/references.ts";
import { asObject, systemOutput } from "../domain/system-output.ts";
import { resolveKnown, resolveLegacy } from "./legacy-parameters.ts";

/** One branch, as a job or a run of Baton. */
interface Branch {
  /** The reference name of its task. */
  readonly ref: string;
  readonly type: string;
  /** Of the task or the workflow. */
  readonly name: string;
  readonly version?: number | undefined;
  /** The fork goes on when it fails. */
  readonly optional?: true;
  readonly input: unknown;
  /** Its task, as far as that has retries and timeouts of its own. */
  readonly options?: ConductorTask;
  /** Of a workflow that is not registered. */
  readonly definition?: object;
}

/** Baton's `each` runs one kind of work: what Conductor runs itself and workflows stand apart. */
export interface PlannedFork {
  readonly defs: readonly ConductorTask[];
  readonly tasks: readonly Branch[];
  readonly system: readonly Branch[];
  readonly workflows: readonly Branch[];
  /** Workflows that are not registered, and tasks that are no single job: each runs as a workflow of its own. */
  readonly given: readonly Branch[];
  /** What its SET_VARIABLE tasks set. */
  readonly variables: object;
}

/** Types that mean nothing without the tasks beside them. */
const REFUSED: ReadonlySet<string> = new Set([
  ...["FORK_JOIN", "FORK", "FORK_JOIN_DYNAMIC", "JOIN", "EXCLUSIVE_JOIN", "TERMINATE"],
]);
/** Types whose tasks are no single job or run. */
const CONTROL: ReadonlySet<string> = new Set([
  ...["SWITCH", "DECISION", "DO_WHILE", "WAIT", "HUMAN", "EVENT", "START_WORKFLOW"],
  ...["SET_VARIABLE", "NOOP"],
]);

/** What tasks gave that stand before the fork, as references name them. Names of others are left out. */
export type EarlierTasks = (names: readonly string[]) => Readonly<Record<string, unknown>>;

/**
 * @param given `tasks` and `inputs`, or `joinTasks`, or the members `forkTask…` of the fork's input; `reference` of the fork;
 * `workflow`, the execution as references name it
 * @throws StepProblem
 */
export function planFork(given: unknown, earlierTasks: EarlierTasks = () => ({})): PlannedFork {
  const forked = definitionsIn(given);
  const workflow = memberOf(given, ["workflow"]);
  const inputs = forked.flatMap((task) => allTasks([task])).map((task) => task.inputParameters);
  const names = [...rootsIn(inputs)].filter((name) => name !== "workflow");
  const earlier: Scope = new Map(Object.entries(earlierTasks(names)));
  const scope: Scope = new Map([...earlier, ["workflow", workflow]]);
  const defs = forked.map((task) =>
    CONTROL.has(typeOf(task)) ? withEarlier(task, earlier) : filledIn(task, scope),
  );
  const branches = defs.map((task) =>
    CONTROL.has(typeOf(task)) ? controlBranch(task, workflow) : branchOf(task),
  );
  const isGiven = ({ definition }: Branch): boolean => definition !== undefined;
  const isWorkflow = ({ type }: Branch): boolean => type === "SUB_WORKFLOW";
  const isSystem = ({ type }: Branch): boolean => isSystemType(type);
  const registered = branches.filter((branch) => !isGiven(branch));
  return {
    defs,
    tasks: registered.filter((branch) => !isWorkflow(branch) && !isSystem(branch)),
    system: registered.filter(isSystem),
    workflows: registered.filter(isWorkflow),
    given: branches.filter(isGiven),
    variables: Object.fromEntries(
      defs
        .filter((task) => typeOf(task) === "SET_VARIABLE")
        .flatMap((task) => Object.entries(filledIn(task, scope).inputParameters ?? {})),
    ),
  };
}

function filledIn(task: ConductorTask, scope: Scope): ConductorTask {
  return { ...task, inputParameters: asRecord(resolveLegacy(task.inputParameters, scope)) };
}

/** A task that runs as a workflow of its own, in which the tasks before the fork are not known. */
function withEarlier(task: ConductorTask, earlier: Scope): ConductorTask {
  const own = new Set(allTasks([task]).map(({ taskReferenceName }) => taskReferenceName));
  const outer: Scope = new Map([...earlier].filter(([name]) => !own.has(name)));
  return outer.size === 0
    ? task
    : mapTasks(task, (one) => ({
        ...one,
        inputParameters: asRecord(resolveKnown(one.inputParameters, outer)),
      }));
}

function controlBranch(task: ConductorTask, workflow: unknown): Branch {
  const { taskReferenceName: ref, optional } = task;
  const text = JSON.stringify(task);
  const member = (name: string): unknown => memberOf(workflow, [name]) ?? undefined;
  const ends = typeOf(task) === "SWITCH" || typeOf(task) === "DECISION" ? allTasks([task]) : [task];
  return {
    ...{ ref, type: typeOf(task), name: "" },
    ...(optional === true && { optional }),
    // Both may be large, and most branches name neither.
    input: text.includes("${workflow.input") ? member("input") : {},
    definition: {
      name: member("workflowType"),
      version: member("version"),
      isBranch: true,
      tasks: [task],
      ...(text.includes("${workflow.variables") && { variables: member("variables") }),
      outputParameters: Object.fromEntries(
        ends.map(({ taskReferenceName: one }) => [
          one,
          { status: `\${${one}.status}`, output: `\${${one}.output}` },
        ]),
      ),
    },
  };
}

/** What a control branch gives to its JOIN: the output of the last task that ran, by its reference. */
function lastOutput(outputs: unknown): readonly [string, unknown] | undefined {
  const last = Object.entries(asObject(outputs)).findLast(
    ([, task]) => (memberOf(task, ["status"]) ?? null) !== null,
  );
  return last && [last[0], memberOf(last[1], ["output"])];
}

function definitionsIn(given: unknown): readonly ConductorTask[] {
  const member = (name: string): unknown => memberOf(given, [name]) ?? undefined;
  if (member("forkTaskInputs") !== undefined) {
    const workflow = member("forkTaskWorkflow");
    const version = Number(looseText(member("forkTaskWorkflowVersion") ?? 0));
    const type = member("forkTaskType");
    const ofType = CONTROL.has(looseText(type)) || isSystemType(looseText(type)) ? type : undefined;
    const name = member("forkTaskName") ?? ofType ?? member("reference");
    return listIn(member("forkTaskInputs"), "forkTaskInputs").map((input, index) =>
      taskIn({
        name: workflow ?? name,
        taskReferenceName: `_${looseText(name)}_${index}`,
        type: workflow === undefined ? (type ?? "SIMPLE") : "SUB_WORKFLOW",
        inputParameters: { ...asLiteral(isJsonObject(input) ? input : { input }), __index: index },
        ...(workflow !== undefined && { subWorkflowParam: { name: workflow, version } }),
      }),
    );
  }
  if (member("joinTasks") !== undefined) {
    return listIn(memberOf(member("joinTasks"), ["dynamicTasks"]), "dynamicTasks").map((one) => {
      const [workflow, name] = [memberOf(one, ["workflowName"]), memberOf(one, ["taskName"])];
      return taskIn({
        name,
        taskReferenceName: memberOf(one, ["referenceName"]),
        type: memberOf(one, ["type"]) ?? "SIMPLE",
        inputParameters: asLiteral(memberOf(one, ["input"])),
        ...(workflow !== undefined && { subWorkflowParam: { name: workflow } }),
      });
    });
  }
  const inputs = member("inputs") ?? {};
  return listIn(member("tasks") ?? [], "dynamic tasks").map((one) => {
    const task = taskIn(one);
    const own = asLiteral(memberOf(inputs, [task.taskReferenceName]));
    return { ...task, type: typeOf(task), inputParameters: { ...task.inputParameters, ...own } };
  });
}

/** Conductor fills in the references of definitions, not those of data. */
function asLiteral(input: unknown): object {
  return asObject(literal(input));
}

function taskIn(value: unknown): ConductorTask {
  const task = readTask(value);
  if (task !== undefined) return task;
  const got = JSON.stringify(value)?.slice(0, 200);
  throw new StepProblem("invalid_fork", `The fork needs tasks with reference names, got ${got}.`);
}

function branchOf(task: ConductorTask): Branch {
  const [type, ref, name] = [typeOf(task), task.taskReferenceName, task.name ?? ""];
  const input = task.inputParameters ?? {};
  const { retryCount, taskDefinition } = task;
  const hasOptions = (retryCount ?? taskDefinition ?? null) !== null;
  const own = {
    ref,
    type,
    input,
    ...(hasOptions && { options: { taskReferenceName: ref, retryCount, taskDefinition } }),
    ...(task.optional === true && { optional: true as const }),
  };
  if (REFUSED.has(type)) {
    const help = "Put it into a workflow, and fork a SUB_WORKFLOW.";
    throw new StepProblem("invalid_fork", `A dynamic fork cannot run the ${type} ${ref}. ${help}`);
  }
  switch (type) {
    case "SUB_WORKFLOW": {
      const { name: workflow, version, workflowDefinition } = task.subWorkflowParam ?? {};
      if (workflowDefinition === undefined || workflowDefinition === null) {
        return {
          ...own,
          name: workflow ?? name,
          ...((version ?? 0) > 0 && { version: Number(version) }),
        };
      }
      return { ...own, name: workflow ?? name, definition: asObject(workflowDefinition) };
    }
    case "DYNAMIC":
      return { ...own, name: looseText(memberOf(input, [task.dynamicTaskNameParam ?? ""])) };
    case "INLINE":
    case "LAMBDA":
    case "JSON_JQ_TRANSFORM":
    case "HTTP": {
      const call = legacyCall(type, input);
      return { ...own, name: call.task, input: call.input };
    }
    default:
      return { ...own, name: type === "SIMPLE" ? name || ref : type };
  }
}

/** The outputs of all branches by their reference names. @param given the fork as it was planned, and what its branches gave */
export function joinForked(given: unknown): object {
  const outputs: (readonly [string, unknown])[] = [];
  for (const kind of ["tasks", "system", "workflows", "given"]) {
    const results = memberOf(given, [kind]);
    for (const [index, branch] of listIn(memberOf(given, ["forked", kind]) ?? [], kind).entries()) {
      const type = String(memberOf(branch, ["type"]));
      const result = memberOf(results, [index]);
      if (CONTROL.has(type)) {
        const last = lastOutput(result);
        if (last !== undefined) outputs.push(last);
        continue;
      }
      const output = isSystemType(type) ? systemOutput(type, result) : result;
      outputs.push([String(memberOf(branch, ["ref"])), output]);
    }
  }
  return Object.fromEntries(
    outputs.filter(([, output]) => Object.keys(asObject(output)).length > 0),
  );
}

function listIn(value: unknown, name: string): readonly unknown[] {
  if (Array.isArray(value)) return value;
  const got = (JSON.stringify(value) ?? "nothing").slice(0, 100);
  throw new StepProblem("invalid_fork", `The ${name} of the fork must be a list, got ${got}.`);
}

function asRecord(value: unknown): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(asObject(value)));
}

export function isSystemType(type: string): type is SystemType {
  return (SYSTEM_TYPES as readonly string[]).includes(type);
}

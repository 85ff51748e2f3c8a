/**
 * Sequences, the tasks that contain them, and workflows.
 *
 * Conductor runs `HTTP`, `JOIN` and children in other threads, so two branches that both move by themselves would list
 * their tasks in any order. Therefore all branches of a fork but one "block": they begin with a task that waits for the
 * driver.
 */
import type { Fields } from "../json.ts";
import { NAME_PREFIX } from "../scenario.ts";
import { defineTask, newTask, type Place, type Task } from "./draft.ts";
import {
  blockingTask,
  httpTask,
  immediateTask,
  simpleTask,
  terminateTask,
  timedWait,
} from "./leaf-tasks.ts";
import { childInput, parameter, parameters, readableOf } from "./parameters.ts";
import { workflowSchemas } from "./schemas.ts";

const LEVEL_MAX = 3;

type Definition = Fields & { readonly name: string };

export function workflow(outer: Omit<Place, "readable">, blocks: boolean): Definition {
  const { draft, level, isParallel } = outer;
  const { dice } = draft;
  const place: Place = { draft, level, isParallel, readable: [] };
  const name = `${NAME_PREFIX}flow${++draft.references}`;
  const timesOut = draft.hasTimers && !isParallel && dice.chance(0.15);
  const tasks = timesOut
    ? [simpleTask({ ...place, isParallel: true })]
    : sequence(place, level === 0 ? dice.between(2, 4) : dice.between(1, 2), blocks);
  if (dice.chance(0.05)) tasks.push(terminateTask(after(place, tasks)));
  const end = after(place, tasks);
  return {
    name,
    version: 1,
    schemaVersion: 2,
    ownerEmail: "owner@example.com",
    tasks,
    ...dice.maybe(0.6, { outputParameters: { v: parameter(end), ...parameters(end) } }),
    ...dice.maybe(0.3, { variables: { v: "initial" } }),
    ...dice.maybe(0.1, { inputTemplate: { word: "c", absent: "of template" } }),
    ...dice.maybe(0.05, { restartable: false }),
    ...dice.maybe(0.15, workflowSchemas(place)),
    ...(timesOut && { timeoutSeconds: 2, timeoutPolicy: "TIME_OUT_WF" }),
    ...(dice.chance(0.1) && { failureWorkflow: failureWorkflow(place) }),
  };
}

function failureWorkflow({ draft }: Place): string {
  const task = newTask(draft, "SIMPLE", "cleanup");
  defineTask(draft, task.name);
  const inputParameters = { p: "${workflow.input.reason}", q: "${workflow.input.failureStatus}" };
  const name = `${task.name}_flow`;
  const tasks = [{ ...task, inputParameters }];
  draft.workflowDefinitions.push({ name, version: 1, ownerEmail: "owner@example.com", tasks });
  return name;
}

function registered(place: Place, blocks: boolean): string {
  const definition = workflow({ ...place, level: place.level + 1 }, blocks);
  place.draft.workflowDefinitions.push(definition);
  return definition.name;
}

function after(place: Place, tasks: readonly Task[]): Place {
  return { ...place, readable: [...place.readable, ...tasks.flatMap(readableOf)] };
}

function sequence(place: Place, length: number, blocks: boolean): Task[] {
  const tasks = blocks && place.draft.dice.chance(0.15) ? [immediateTask(place)] : [];
  for (let index = 0; index < length; index++) {
    tasks.push(...element(after(place, tasks), blocks && index === 0));
  }
  return tasks;
}

/** One task, or a task and its join. */
function element(place: Place, blocks: boolean): readonly Task[] {
  const { draft } = place;
  const nests = draft.references < draft.size ? 1 : 0;
  const descends = place.level < LEVEL_MAX ? nests : 0;
  const moves = blocks ? 0 : 1;
  return draft.dice.weighted<readonly Task[]>([
    [7, () => [blockingTask(place)]],
    [4 * moves, () => [immediateTask(place)]],
    [moves, () => [httpTask(place)]],
    [draft.hasTimers && !place.isParallel ? moves : 0, () => [timedWait(place)]],
    [4.5 * descends, () => [subWorkflow(place, blocks)]],
    [0.5 * descends * moves, () => [startWorkflow(place)]],
    [2.5 * nests, () => fork(place, blocks)],
    [1.5 * nests * moves, () => dynamicFork(place)],
    [2.5 * nests * moves, () => choice(place)],
    [(place.loop === undefined ? 2 : 0.05) * nests * moves, () => [loop(place)]],
  ]);
}

function subWorkflow(place: Place, blocks: boolean): Task {
  const { draft } = place;
  const { dice } = draft;
  const task = newTask(draft, "SUB_WORKFLOW", "sub");
  const inline = dice.chance(0.25) && workflow({ ...place, level: place.level + 1 }, blocks);
  if (!place.isParallel && dice.chance(0.2)) defineTask(draft, task.name);
  return {
    ...task,
    inputParameters: childInput(place),
    subWorkflowParam: {
      ...(inline === false
        ? { name: registered(place, blocks), ...dice.maybe(0.6, { version: 1 }) }
        : { name: inline.name, workflowDefinition: inline }),
      ...dice.maybe(0.1, { taskToDomain: { "*": "inner" } }),
      ...dice.maybe(0.1, { priority: 7 }),
    },
    ...dice.maybe(0.12, { optional: true }),
  };
}

function startWorkflow(place: Place): Task {
  return {
    ...newTask(place.draft, "START_WORKFLOW", "start"),
    inputParameters: {
      startWorkflow: {
        name: registered({ ...place, isParallel: true }, true),
        input: childInput(place),
        ...place.draft.dice.maybe(0.5, { version: 1, correlationId: "started" }),
      },
    },
  };
}

function fork(place: Place, blocks: boolean): readonly Task[] {
  const { draft } = place;
  const { dice } = draft;
  const task = newTask(draft, "FORK_JOIN", "fork");
  const inner = { ...place, isParallel: true };
  const count = dice.pick([2, 2, 2, 3]);
  const moving = blocks ? -1 : dice.between(0, count);
  const forkTasks = Array.from({ length: count }, (_, index) => {
    const branch = sequence(inner, dice.between(1, 2), index !== moving);
    // The JOIN then names a choice.
    if (dice.chance(0.15)) branch.push(...choice(after(inner, branch)).slice(0, 1));
    if (dice.chance(0.03)) branch.push(simpleTask(inner), terminateTask(inner));
    return branch;
  });
  const ends = forkTasks.map((branch) => branch.at(-1)?.taskReferenceName);
  const joinOn = dice.chance(0.05) && moving === count ? ends.slice(1) : ends;
  return [
    { ...task, forkTasks },
    { ...newTask(draft, "JOIN", "join"), joinOn },
  ];
}

function dynamicFork(place: Place): readonly Task[] {
  const { draft } = place;
  const { dice } = draft;
  const task = newTask(draft, "FORK_JOIN_DYNAMIC", "spread");
  const inner = { ...place, isParallel: true };
  const inputs = Array.from({ length: dice.pick([0, 1, 2, 2, 2, 2, 3]) }, (_, n) => ({ n }));
  const worker = (): ReturnType<typeof newTask> => {
    const branch = newTask(draft, "SIMPLE", "branch");
    if (dice.chance(0.85)) defineTask(draft, branch.name);
    return branch;
  };
  const child = (): Task => ({
    ...newTask(draft, "SUB_WORKFLOW", "branch"),
    subWorkflowParam: { name: registered(inner, true), version: 1 },
  });
  const descends = place.level < LEVEL_MAX ? 1 : 0;
  const byDefinitions = (): Fields => {
    const tasks = inputs.map(() =>
      dice.weighted<Task>([
        [4, () => ({ ...worker(), ...dice.maybe(0.2, { optional: true }) })],
        [descends, child],
        [0.5, () => newTask(draft, "NOOP", "branch")],
      ]),
    );
    const input = Object.fromEntries(
      tasks.map((one) => [one.taskReferenceName, childInput(place)]),
    );
    return {
      dynamicForkTasksParam: "tasks",
      dynamicForkTasksInputParamName: "input",
      inputParameters: { tasks, input },
    };
  };
  const byList = (): Fields => {
    const dynamicTasks = inputs.map((input) => {
      const { name, taskReferenceName, type } = worker();
      return { taskName: name, referenceName: taskReferenceName, type, input };
    });
    return { dynamicForkJoinTasksParam: "list", inputParameters: { list: { dynamicTasks } } };
  };
  const byInputs = (what: Fields): Fields => ({
    inputParameters: { ...what, forkTaskInputs: inputs },
    ...dice.maybe(0.15, { optional: true }),
  });
  const form = dice.weighted([
    [3, byDefinitions],
    [1.5, byList],
    [2, () => byInputs({ forkTaskName: worker().name })],
    [descends, () => byInputs({ forkTaskWorkflow: registered(inner, true) })],
  ]);
  return [{ ...task, ...form }, newTask(draft, "JOIN", "join")];
}

function choice(place: Place): readonly Task[] {
  const { draft } = place;
  const { dice } = draft;
  const script = "$.n > 1 ? 'a' : 'b'";
  const [type, how] = dice.pick<readonly [string, Fields]>([
    ["SWITCH", { evaluatorType: "value-param", expression: "word" }],
    ["SWITCH", { evaluatorType: "value-param", expression: "word" }],
    ["SWITCH", { evaluatorType: "javascript", expression: script }],
    [
      "SWITCH",
      { evaluatorType: "javascript", expression: `({ selectedCase: ${script}, n: $.n })` },
    ],
    ["DECISION", dice.pick([{ caseValueParam: "word" }, { caseExpression: script }])],
  ]);
  const task = newTask(draft, type, type.toLowerCase());
  const aCase = (): Task[] => {
    const tasks = sequence(place, dice.between(1, 2), false);
    return !place.isParallel && dice.chance(0.1) ? [...tasks, terminateTask(place)] : tasks;
  };
  const cases = [aCase(), aCase(), dice.chance(0.6) ? aCase() : []] as const;
  const chooser = {
    ...task,
    ...how,
    inputParameters: { word: "${workflow.input.word}", n: "${workflow.input.n}" },
    decisionCases: { a: cases[0], b: cases[1] },
    defaultCase: cases[2],
  };
  if (dice.chance(0.7)) return [chooser];
  const join = {
    ...newTask(draft, "EXCLUSIVE_JOIN", "either"),
    joinOn: cases.flatMap((tasks) => tasks.slice(-1).map((last) => last.taskReferenceName)),
    defaultExclusiveJoinTask: [task.taskReferenceName],
  };
  return [chooser, join];
}

function loop(place: Place): Task {
  const { draft } = place;
  const { dice } = draft;
  const task = newTask(draft, "DO_WHILE", "loop");
  const reference = task.taskReferenceName;
  const own = ["iteration", "loopItem", "loopIndex"].map((name) => `${reference}.output.${name}`);
  const inner = { ...place, loop: reference, readable: [...place.readable, ...own] };
  const how = dice.pick([
    { loopCondition: `$.${reference}.iteration < $.n` },
    { loopCondition: `if ($.${reference}['iteration'] < 2) { true; } else { false; }` },
    { items: "${workflow.input.list}", loopCondition: "true" },
    { items: "${workflow.input.list}", loopCondition: "$.loopItem < 20" },
  ]);
  return {
    ...task,
    ...how,
    inputParameters: { n: "${workflow.input.n}", ...dice.maybe(0.2, { keepLastN: 1 }) },
    loopOver: sequence(inner, dice.between(1, 2), false),
  };
}

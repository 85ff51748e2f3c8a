/** What workers and operators do next. It depends only on the scenario and on the state. */
import { Dice } from "./dice.ts";
import { textOf, type Fields } from "./json.ts";
import { listedBug } from "./listed-differences.ts";
import type { Outline } from "./outline.ts";
import { SHORT_SECONDS, type Action, type Policy } from "./scenario.ts";
import {
  childOf,
  entryOf,
  executionsOf,
  hasFailed,
  isForWorkers,
  isOpen,
  taskOf,
  tasksOf,
  type State,
  type TaskEntry,
} from "./state.ts";

export interface Situation {
  readonly policy: Policy;
  readonly outline: Outline;
  readonly state: State;
  /** Also those that are no longer in `state`. */
  readonly taskKeys: readonly string[];
  /** The number of actions so far. */
  readonly step: number;
}

/** An action that meets a listed bug of Conductor ends the comparison, so most of them are passed over. */
const BUG_SHARE = 0.03;

/** @returns nothing at the end of the play */
export function nextAction(situation: Situation): Action | undefined {
  const { policy, outline, state, step } = situation;
  const dice = new Dice(`${policy.seed} ${step}`);
  if (step >= policy.actionsMax || tasksOf(state).length === 0) return undefined;
  if (executionsOf(state).every(({ status }) => status === "COMPLETED") && dice.chance(0.4)) {
    return undefined;
  }
  for (;;) {
    const action = anyAction(dice, situation);
    const bug = listedBug({ outline, action, before: state, after: state });
    if (bug === undefined || dice.chance(BUG_SHARE)) return action;
  }
}

function anyAction(dice: Dice, situation: Situation): Action {
  const { policy, state, taskKeys } = situation;
  const executions = executionsOf(state);
  const work = tasksOf(state).filter(
    (task) => isOpen(task) && (isForWorkers(task) || ["WAIT", "HUMAN"].includes(task.type)),
  );
  const paused = executions.filter(({ status }) => status === "PAUSED");
  const running = executions.filter(({ status }) => status === "RUNNING");
  // Recovering a child that has been replaced is rare.
  const current = dice.chance(0.1)
    ? executions
    : executions.filter(({ key }) => !isReplaced(state, key));
  const ended = current.filter((execution) => !isOpen(execution));
  const failed = current.filter(hasFailed);
  const isOver = !isOpen(entryOf(state, "main"));
  const any = (some: readonly unknown[], weight: number): number => (some.length > 0 ? weight : 0);
  return dice.weighted<Action>([
    [any(work, 1), () => workOn(dice, situation, dice.pick(work))],
    [any(paused, 0.6), () => ({ kind: "resume", execution: dice.pick(paused).key })],
    [any(running, policy.interventions), () => intervene(dice, situation, dice.pick(running).key)],
    [any(failed, isOver ? 1 : 0.1), () => recover(dice, situation, dice.pick(failed).key)],
    [any(ended, isOver ? 0.25 : 0.02), () => recover(dice, situation, dice.pick(ended).key)],
    // Whatever the status is: most of these are refused.
    [0.03, () => intervene(dice, situation, dice.pick(executions).key)],
    [0.02, () => recover(dice, situation, dice.pick(executions).key)],
    [0.05, () => ({ kind: dice.pick(["read", "read", "log"]), task: dice.pick(taskKeys) })],
    [0.02, () => lateUpdate(dice, situation)],
  ]);
}

function isReplaced(state: State, path: string): boolean {
  const parent = textOf(state[path]?.["parentWorkflowId"]).slice(1, -1);
  if (parent === "") return false;
  const isCurrent = tasksOf(state, parent).some(
    (task) => childOf(task) === path && task.fields["retried"] !== true,
  );
  return !isCurrent || isReplaced(state, parent);
}

function workOn(dice: Dice, situation: Situation, task: TaskEntry): Action {
  const result = resultOf(dice, situation);
  const byReference = (): Action => ({
    kind: "updateByReference",
    task: task.key,
    status: textOf(result["status"]),
    output: { v: situation.step },
  });
  const byId = (): Action => ({ kind: "update", task: task.key, result });
  if (!isForWorkers(task)) return dice.chance(0.6) ? byReference() : byId();
  const count = tasksOf(situation.state).filter(
    (other) =>
      isPollable(other) &&
      other.fields["taskType"] === task.fields["taskType"] &&
      other.fields["domain"] === task.fields["domain"],
  ).length;
  const poll = { kind: "poll", task: task.key, count } as const;
  const limits = situation.outline.taskDefinitions.get(textOf(task.fields["taskDefName"])) ?? {};
  return dice.weighted<Action>([
    [isPollable(task) ? 10 : 0, () => ({ ...poll, result })],
    [
      isPollable(task) && "responseTimeoutSeconds" in limits ? 15 : isPollable(task) ? 1.5 : 0.2,
      () => poll,
    ],
    [isPollable(task) ? 0.3 : 3, byId],
    [0.7, byReference],
  ]);
}

function isPollable({ status, fields }: TaskEntry): boolean {
  return status === "SCHEDULED" && Number(fields["callbackAfterSeconds"]) <= SHORT_SECONDS;
}

function resultOf(dice: Dice, { policy, step }: Situation): Fields {
  const output = dice.maybe(0.85, { outputData: { v: step } });
  const failure = { ...output, reasonForIncompletion: `failure ${step}` };
  return {
    ...dice.weighted<Fields>([
      [1 - policy.failures, () => ({ status: "COMPLETED", ...output })],
      [policy.failures * 0.7, () => ({ status: "FAILED", ...failure })],
      [policy.failures * 0.3, () => ({ status: "FAILED_WITH_TERMINAL_ERROR", ...failure })],
      [
        0.08,
        () => ({ status: "IN_PROGRESS", ...output, callbackAfterSeconds: dice.pick([0, 1, 600]) }),
      ],
    ]),
    ...dice.maybe(0.1, { logs: [{ log: `log ${step}`, createdTime: 1_700_000_000_000 + step }] }),
  };
}

/** Of a task that has ended. */
function lateUpdate(dice: Dice, situation: Situation): Action {
  const task = taskOf(situation.state, dice.pick(situation.taskKeys));
  if (isOpen(task)) return { kind: "read", task: task.key };
  return task.status === "" || dice.chance(0.6)
    ? { kind: "update", task: task.key, result: resultOf(dice, situation) }
    : { kind: "updateByReference", task: task.key, status: "COMPLETED", output: {} };
}

function intervene(dice: Dice, { outline, state, step }: Situation, execution: string): Action {
  const workflow = state[execution]?.["workflowName"];
  const references = [...outline.positions]
    .filter(([, position]) => position.workflow === workflow)
    .map(([reference]) => reference);
  const begun = new Set(tasksOf(state, execution).map((task) => task.reference));
  const ahead = references.filter((reference) => !begun.has(reference));
  const skip = (reference: string): Action => ({
    kind: "skip",
    execution,
    reference,
    request: { ...dice.maybe(0.6, { taskInput: { p: step }, taskOutput: { v: step } }) },
  });
  return dice.weighted<Action>([
    [3, () => ({ kind: "pause", execution })],
    [3, () => ({ kind: "terminate", execution })],
    [0.4, () => ({ kind: "resume", execution })],
    [ahead.length > 0 ? 4 : 0, () => skip(dice.pick(ahead))],
    [0.4, () => skip(dice.pick([...references, "absent"]))],
  ]);
}

function recover(dice: Dice, { state, step }: Situation, execution: string): Action {
  const own = tasksOf(state, execution);
  const below = tasksOf(state).filter(
    (task) => task.execution.startsWith(`${execution}/`) && !isReplaced(state, task.execution),
  );
  const request = {
    ...dice.maybe(0.3, { taskInput: { p: `rerun ${step}` } }),
    ...dice.maybe(0.25, { workflowInput: { n: 2, word: "b", list: [step] } }),
    ...dice.maybe(0.1, { correlationId: `rerun-${step}` }),
  };
  const rerunFrom = (tasks: readonly TaskEntry[]): Action => {
    const failed = tasks.filter(hasFailed);
    const task = dice.pick(failed.length > 0 && dice.chance(0.5) ? failed : tasks);
    // Scripts and requests would lose their input, and fail in the words of their libraries.
    const { taskInput: _, ...withoutInput } = request;
    return {
      kind: "rerun",
      execution,
      task: task.key,
      request: isForWorkers(task) ? request : withoutInput,
    };
  };
  const retries = hasFailed(entryOf(state, execution)) ? 6 : 0.7;
  return dice.weighted<Action>([
    [retries, () => ({ kind: "retry", execution, resumesChildren: dice.chance(0.5) })],
    [1.5, () => ({ kind: "restart", execution })],
    [1, () => ({ kind: "rerun", execution, request })],
    [own.length > 0 ? 3 : 0, () => rerunFrom(own)],
    [below.length > 0 ? 2 : 0, () => rerunFrom(below)],
  ]);
}

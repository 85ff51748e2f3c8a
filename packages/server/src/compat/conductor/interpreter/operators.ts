/** The tasks that direct the flow. Each function says whether its task has changed. */
import { rounded } from "../../../base/json/exact-json.ts";
import { RUN_VARIABLES_CHARACTERS_MAX } from "../../../base/limits.ts";
import { allTasks, type ConductorTask } from "../domain/definition.ts";
import type { Execution } from "./execution.ts";
import { asPayload, resolve } from "./resolve.ts";
import { Schedule } from "./schedule.ts";
import { refuseInput } from "./schemas.ts";
import { evaluate } from "./scripts.ts";
import { keyOf, type Payload } from "./task-list.ts";
import { beside, hasEnded, hasFailed, isFork, isInside, orderOf, type Task } from "./task.ts";

export const TERMINATIONS = ["COMPLETED", "FAILED", "TERMINATED"] as const;

/** Runs any operator but a JOIN. @throws Failure */
export async function runOperator(execution: Execution, task: Task): Promise<boolean> {
  switch (task.type) {
    case "DO_WHILE":
      return runLoop(execution, task);
    case "EXCLUSIVE_JOIN":
      return runExclusiveJoin(execution, task);
    case "SET_VARIABLE":
      if (await refuseInput(execution, task)) return true;
      setVariables(execution, task, await execution.tasks.input(task));
      return true;
    case "TERMINATE": {
      const { terminationStatus, workflowOutput = null } = await execution.tasks.input(task);
      const members = asPayload(workflowOutput);
      const output =
        workflowOutput === null || workflowOutput === members
          ? members
          : { output: workflowOutput };
      const isValid = TERMINATIONS.some((status) => status === terminationStatus);
      const reason = "given termination status is not valid";
      execution.end(task, isValid ? { status: "COMPLETED", output } : { status: "FAILED", reason });
      return true;
    }
    default:
      execution.end(task, { status: "COMPLETED" });
      return true;
  }
}

function setVariables(execution: Execution, task: Task, given: Payload): void {
  const { state } = execution.host;
  const variables = { ...state.variables, ...given };
  const { length } = JSON.stringify(variables);
  if (length > RUN_VARIABLES_CHARACTERS_MAX) {
    const reason = `The variables would have ${length} characters. The limit is ${RUN_VARIABLES_CHARACTERS_MAX}.`;
    return execution.end(task, { status: "FAILED_WITH_TERMINAL_ERROR", reason });
  }
  state.variables = variables;
  execution.end(task, { status: "COMPLETED" });
}

/** A JOIN ends with the tasks that it names. It does not wait for one that can no longer come. */
export async function runJoin(execution: Execution, join: Task): Promise<boolean> {
  const { tasks } = execution;
  const fork = tasks.at(beside(join.path, -1));
  // In a paused execution, what has ended is not acted on.
  const isAtWork = (task: Task): boolean =>
    !hasEnded(task) || (hasFailed(task) && task.isExecuted !== true);
  const isInFork = (task: Task): boolean =>
    fork !== undefined && isFork(fork.type) && isInside(task.path, fork.path);
  if (
    fork?.type === "FORK_JOIN_DYNAMIC" &&
    tasks.open.values().some((one) => isInFork(one) && isAtWork(one))
  ) {
    return false;
  }
  const members = (await tasks.membersOf(join)).filter((member) => member !== join);
  const awaited: Task[] = [];
  for (const member of members) {
    const task = await awaitedFor(execution, join, member);
    if (task === undefined || isAtWork(task)) return false;
    awaited.push(task);
  }
  const { joinOn } = await tasks.input(join);
  const mayCome = (task: Task): boolean =>
    task !== join && (isInFork(task) || orderOf(task.path, join.path) === "parallel");
  const isLacking = Array.isArray(joinOn) && members.length < joinOn.length;
  if (
    isLacking &&
    tasks.open.values().some((task) => mayCome(task) && (isInFork(task) || task.type !== "JOIN"))
  )
    return false;
  const failed = awaited.filter(hasFailed);
  const ignored = awaited.filter(
    ({ status, isOptional }) => isOptional && status === "COMPLETED_WITH_ERRORS",
  );
  join.members = members.map(({ number }) => number);
  if (failed.length > 0) {
    execution.end(join, {
      status: "FAILED",
      reason: failed.map(({ reason }) => reason ?? "null").join(" "),
    });
  } else if (ignored.length > 0) {
    const names = ignored.map((one) => `${one.name}/${execution.idOf(one)} `).join("");
    execution.end(join, {
      status: "COMPLETED_WITH_ERRORS",
      reason: `${names}completed with errors`,
    });
  } else execution.end(join, { status: "COMPLETED", reason: join.reason });
  return true;
}

/**
 * The task whose end counts for a member of a JOIN. A switch completes when it has chosen its case, so the last task of that case counts.
 *
 * @returns undefined while that task is still to come
 */
async function awaitedFor(
  execution: Execution,
  join: Task,
  member: Task,
): Promise<Task | undefined> {
  const { tasks, memo } = execution;
  const isInCase = (task: Task): boolean => isInside(task.path, member.path);
  // A JOIN inside of the case would wait for itself.
  if (member.hasCase !== true || memo.rules === undefined || isInCase(join)) return member;
  const { decisionCases, defaultCase } = await execution.definitionOf(member);
  const last = [...Object.values(decisionCases ?? {}), defaultCase ?? []]
    .flatMap((list) => tasks.named(list.at(-1)?.taskReferenceName ?? "") ?? [])
    .find(isInCase);
  if (last !== undefined) return awaitedFor(execution, join, last);
  // A last task that was skipped never comes.
  return tasks.open.values().some(isInCase) ? undefined : member;
}

/** Gives the output of the first of its tasks that has run, or nothing. */
async function runExclusiveJoin(execution: Execution, join: Task): Promise<boolean> {
  const { tasks } = execution;
  const members = [
    ...(await tasks.membersOf(join)),
    ...(await tasks.membersOf(join, "defaultExclusiveJoinTask")),
  ];
  const first = members.find((member) => member.status !== "SKIPPED" && member !== join);
  if (first !== undefined && !hasEnded(first)) return false;
  if (first !== undefined && hasFailed(first))
    execution.end(join, { status: "FAILED", reason: first.reason });
  else execution.end(join, { status: "COMPLETED", output: first && (await tasks.output(first)) });
  return true;
}

async function runLoop(execution: Execution, loop: Task): Promise<boolean> {
  const { tasks } = execution;
  const { iteration = 0 } = loop;
  const body = tasks.inIteration(loop, iteration);
  const failed = body.find((task) => hasFailed(task) && task.isExecuted);
  if (failed !== undefined) {
    execution.end(loop, { status: "FAILED", reason: `${failed.reason ?? "null"} ` });
    return true;
  }
  if (body.some((task) => tasks.open.has(task))) return false;
  const definition = await execution.definitionOf(loop);
  if (isIterationDue(execution, loop)) {
    const schedule = new Schedule(execution);
    await schedule.at({ ...loop, path: [...loop.path, iteration, 0] });
    if (schedule.isWaiting) return false;
    schedule.commit();
    await forgetIteration(execution, loop, definition);
    if (schedule.count > 0) return true;
  }
  const resolving = { taskId: execution.idOf(loop), isForeign: loop.fork !== undefined };
  const input = await resolve(execution, definition.inputParameters, resolving);
  const items = await itemsOf(execution, loop, definition);
  const goesOn =
    iteration === 0
      ? items?.length !== 0
      : await isRepeated(execution, loop, definition, { input, items });
  if (goesOn === undefined) return hasEnded(loop);
  if (!goesOn) {
    const { iteration: _last, loopIndex, loopItem } = await tasks.ownOutput(loop);
    execution.end(loop, { status: "COMPLETED", output: { iteration, loopIndex, loopItem } });
    return true;
  }
  const next = iteration + 1;
  const item = items && { loopIndex: iteration, loopItem: items[iteration] };
  execution.change(loop, { iteration: next }, { output: { iteration: next, ...item } });
  if (!execution.host.spend(1)) await runLoop(execution, loop);
  return true;
}

/** Whether the loop's iteration lacks its first task. */
export function isIterationDue({ tasks }: Execution, loop: Task): boolean {
  return Boolean(loop.iteration) && tasks.inIteration(loop, loop.iteration ?? 0).length === 0;
}

/** Removes the tasks of the iteration that `keepLastN` leaves out. The loop shows their outputs until its next iteration. */
async function forgetIteration(
  execution: Execution,
  loop: Task,
  { inputParameters }: ConductorTask,
): Promise<void> {
  const { tasks } = execution;
  const kept = rounded(inputParameters?.["keepLastN"]);
  const number = typeof kept === "number" ? (loop.iteration ?? 0) - Math.max(1, kept) : 0;
  if (number < 1) return;
  const outputs = (await tasks.output(loop))[number];
  execution.change(loop, {}, { output: { ...(await tasks.ownOutput(loop)), [number]: outputs } });
  tasks.remove(tasks.all.values().filter(({ path }) => isInside(path, [...loop.path, number])));
}

/** @returns undefined for a loop that goes through no list */
export async function itemsOf(
  execution: Execution,
  { fork }: Task,
  { items, inputParameters }: ConductorTask,
): Promise<readonly unknown[] | undefined> {
  const lists = { first: items?.trim() || null, second: inputParameters?.["_items"] ?? null };
  if (lists.first === null && lists.second === null) return undefined;
  const { first, second } = await resolve(execution, lists, { isForeign: fork !== undefined });
  return [first ?? second ?? []].flat();
}

/** @returns undefined while its script runs, and when that has failed the loop */
async function isRepeated(
  execution: Execution,
  loop: Task,
  { loopCondition, loopOver }: ConductorTask,
  { input, items }: { readonly input: Payload; readonly items: readonly unknown[] | undefined },
): Promise<boolean | undefined> {
  const { tasks, memo } = execution;
  const { iteration = 0, reference, path } = loop;
  const hasMore = items === undefined || iteration < items.length;
  const code = loopCondition?.trim() ?? "";
  if (code === "") return items !== undefined && hasMore;
  const outputs: (readonly [string, unknown])[] = [];
  for (const { taskReferenceName: name } of allTasks(loopOver ?? [])) {
    const task = tasks.named(name);
    if (task !== undefined) outputs.push([name, await tasks.output(task)]);
  }
  // The outputs of all iterations are gathered only for a script that may look at them.
  const isLookedInto = code
    .split(reference)
    .slice(1)
    .some((rest) => !/^['"\]]*[.[]['"]?(?:iteration|loopI)/.test(rest));
  const own = await (isLookedInto
    ? tasks.output({ ...loop, status: "COMPLETED" })
    : tasks.ownOutput(loop));
  const item = items && { loopIndex: iteration - 1, loopItem: items[iteration - 1] };
  const scope = { ...input, [reference]: own, ...Object.fromEntries(outputs), ...item };
  const evaluated = evaluate(execution, { path, place: execution.placeOf(loop) }, code, scope);
  if (evaluated === undefined) return undefined;
  delete memo.scripts[keyOf(path)];
  if ("problem" in evaluated) {
    const reason = `Unable to evaluate condition ${loopCondition}, exception ${evaluated.problem}`;
    execution.end(loop, { status: "FAILED_WITH_TERMINAL_ERROR", reason });
    return undefined;
  }
  const { value } = evaluated;
  return hasMore && (value === true || (typeof value === "number" && value > 0));
}

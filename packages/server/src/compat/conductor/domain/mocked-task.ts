import { typeOf, type ConductorTask, type Mock } from "./definition.ts";

/** What tasks give in place of their work, by their reference names. */
export type Mocks = ReadonlyMap<string, Mock>;

/** Nobody is there to end these. */
const ENDED_FROM_OUTSIDE: ReadonlySet<string> = new Set(["SIMPLE", "WAIT", "HUMAN"]);

/** The same task with what it and the tasks inside of it are to give. */
export function mockedTask(task: ConductorTask, mocks: Mocks): ConductorTask {
  const list = (tasks: readonly ConductorTask[]): readonly ConductorTask[] =>
    tasks.map((one) => mockedTask(one, mocks));
  const { decisionCases, defaultCase, forkTasks, loopOver } = task;
  const isEnded = ENDED_FROM_OUTSIDE.has(typeOf(task));
  const mock = mocks.get(task.taskReferenceName) ?? (isEnded ? NOTHING : undefined);
  return {
    ...task,
    ...(mock && { mock }),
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

const NOTHING: Mock = { status: "COMPLETED", output: {} };

/** The tasks of one execution: found by path and by reference, with their definitions, inputs and outputs. */
import { isJsonObject, readJson } from "../../../base/json/exact-json.ts";
import type {
  Journal,
  ReadPayloads,
  Side,
} from "../../../workflows/interpreters/domain/journal.ts";
import {
  readTask,
  typeOf,
  type ConductorTask,
  type ConductorWorkflow,
} from "../domain/definition.ts";
import { memberOf } from "../domain/references.ts";
import { beside, isFork, isTask, orderOf, shownReference, type Path, type Task } from "./task.ts";

export type Payload = Readonly<Record<string, unknown>>;

/** It lives as long as its journal, so that a decision takes no longer for the tasks that are done. */
class Index {
  /** In the order of `seq`. */
  readonly all = new Set<Task>();
  /** Those that run, or whose end has not been acted on. */
  readonly open = new Set<Task>();
  readonly byPath = new Map<string, Task>();
  readonly byReference = new Map<string, Task>();
  readonly byWork = new Map<string, Task>();
  /** By the paths of the iterations that they are in. */
  readonly byIteration = new Map<string, Task[]>();
  readonly skipped = new Set<string>();
  readonly terminations = new Set<Task>();
  last: Task | undefined;

  constructor(journal: Journal) {
    for (const task of [...journal.heads()].filter(isTask).sort((a, b) => a.seq - b.seq)) {
      this.add(task);
    }
  }

  add(task: Task): void {
    const { path, reference } = task;
    this.all.add(task);
    if (path.length === 0) this.skipped.add(reference);
    else this.byPath.set(keyOf(path), task);
    this.byReference.set(reference, task);
    if (task.type === "TERMINATE") this.terminations.add(task);
    if (task.seq >= (this.last?.seq ?? 0)) this.last = task;
    for (let depth = 1; depth < path.length; depth += 2) {
      if (typeof path[depth] !== "number") continue;
      const key = keyOf(path.slice(0, depth + 1));
      const same = this.byIteration.get(key);
      if (same === undefined) this.byIteration.set(key, [task]);
      else same.push(task);
    }
    this.update(task);
  }

  update(task: Task): void {
    if (task.isRetried === true || task.isExecuted === true) this.open.delete(task);
    else this.open.add(task);
    const work = task.jobId ?? task.child?.id;
    if (work !== undefined) this.byWork.set(work, task);
  }
}

const indexes = new WeakMap<Journal, Index>();

/** Tells the parts of paths apart by their types. */
export function keyOf(path: Path): string {
  return JSON.stringify(path);
}

export class TaskList {
  readonly workflow: ConductorWorkflow;
  /** The branches of dynamic forks, by the keys of their paths. */
  readonly forked = new Map<string, readonly unknown[]>();
  readonly #journal: Journal;
  readonly #read: ReadPayloads;
  readonly #parsed = new Map<string, { readonly text: string; readonly value: Payload }>();
  #index: Index;

  constructor(workflow: ConductorWorkflow, journal: Journal, read: ReadPayloads) {
    this.workflow = workflow;
    this.#journal = journal;
    this.#read = read;
    this.#index = indexes.get(journal) ?? new Index(journal);
    indexes.set(journal, this.#index);
  }

  /** In the order of `seq`. */
  get all(): ReadonlySet<Task> {
    return this.#index.all;
  }

  /** Those that run, or whose end has not been acted on. */
  get open(): ReadonlySet<Task> {
    return this.#index.open;
  }

  get last(): Task | undefined {
    return this.#index.last;
  }

  /** The TERMINATE that has run. */
  get termination(): Task | undefined {
    return this.#index.terminations.values().find(({ status }) => status === "COMPLETED");
  }

  numbered(number: number): Task | undefined {
    const head = this.#journal.head(number);
    return head !== undefined && isTask(head) ? head : undefined;
  }

  /** The latest attempt. */
  at(path: Path): Task | undefined {
    return this.#index.byPath.get(keyOf(path));
  }

  /** The latest attempt in the latest iteration. */
  named(reference: string): Task | undefined {
    return this.#index.byReference.get(reference);
  }

  /** The task that waits for a job or a run. */
  ofWork(id: string): Task | undefined {
    const task = this.#index.byWork.get(id);
    return (task?.jobId ?? task?.child?.id) === id ? task : undefined;
  }

  /** The latest attempts in one iteration of a loop. */
  inIteration(loop: Task, iteration: number): readonly Task[] {
    const tasks = this.#index.byIteration.get(keyOf([...loop.path, iteration])) ?? [];
    return tasks.filter(({ isRetried }) => isRetried !== true);
  }

  isSkipped(reference: string): boolean {
    return this.#index.skipped.has(reference);
  }

  /** Adds a task, or notes that it has changed. @param payloads JSON texts */
  put(task: Task, payloads?: Partial<Record<Side, string>>): void {
    this.#journal.put(task, payloads);
    if (this.#index.all.has(task)) this.#index.update(task);
    else this.#index.add(task);
  }

  remove(tasks: Iterable<Task>): void {
    for (const { number } of [...tasks]) this.#journal.remove(number);
    this.reindex();
  }

  /** Puts tasks that were opened again into the order of `seq`. */
  reindex(): void {
    this.#index = new Index(this.#journal);
    indexes.set(this.#journal, this.#index);
  }

  async input(task: Pick<Task, "number">): Promise<Payload> {
    return (await this.#stored([task], "input"))[0] ?? {};
  }

  /** Without what a JOIN or a loop has from other tasks. */
  async ownOutput(task: Pick<Task, "number">): Promise<Payload> {
    return (await this.#stored([task], "output"))[0] ?? {};
  }

  /** Those of a JOIN and a loop are made of the outputs of other tasks, and not stored twice. */
  async output(task: Task, around: readonly Task[] = []): Promise<Payload> {
    const own = await this.ownOutput(task);
    // Two JOINs can name each other.
    if (around.includes(task) || task.path.length === 0) return own;
    const inner = [...around, task];
    if (task.type === "JOIN") return { ...(await this.#joined(task, inner)), ...own };
    if (task.type !== "DO_WHILE") return own;
    const isLastOver = task.status === "COMPLETED" || task.status.startsWith("FAILED");
    const iterations: Record<number, object> = {};
    for (let number = (task.iteration ?? 0) - (isLastOver ? 0 : 1); number > 0; number -= 1) {
      // The branches of a dynamic fork are only in the output of their JOIN.
      const body = this.inIteration(task, number).filter(({ fork }) => !fork || task.fork);
      const outputs = await this.#outputs(body, inner);
      if (outputs.length === 0) break;
      iterations[number] = Object.fromEntries(
        outputs.map(([one, output]) => [one.reference, output]),
      );
    }
    return { ...iterations, ...own };
  }

  /** The tasks that a JOIN names, as far as they exist. Those of earlier iterations do not count. */
  async membersOf(join: Task, member = "joinOn"): Promise<readonly Task[]> {
    const names = memberOf(await this.input(join), [member]);
    return (Array.isArray(names) ? names : []).flatMap((name) => {
      const task = this.named(String(name));
      return task === undefined || isOfEarlierIteration(task.path, join.path) ? [] : [task];
    });
  }

  /** Undefined where the definition has no task. */
  async definitionAt(path: Path): Promise<ConductorTask | undefined> {
    return (await this.#listAt(path.slice(0, -1)))[Number(path.at(-1))];
  }

  /** What follows the task at a path. Nothing follows the last one of a loop's iteration. */
  async after(path: Path): Promise<Path | undefined> {
    const outer = path.slice(0, -2);
    const container = outer.length === 0 ? undefined : await this.definitionAt(outer);
    const type = container && typeOf(container);
    const next = beside(path, 1);
    if (type !== "FORK_JOIN_DYNAMIC" && (await this.definitionAt(next)) !== undefined) return next;
    if (type === undefined || type === "DO_WHILE") return undefined;
    return isFork(type) ? beside(outer, 1) : this.after(outer);
  }

  /** The definitions of a dynamic fork's branches, unread. */
  async branchesOf(path: Path): Promise<readonly unknown[]> {
    const known = this.forked.get(keyOf(path));
    if (known !== undefined) return known;
    const fork = this.at(path);
    const defs = fork && (await this.input(fork))["forkedTaskDefs"];
    const branches: readonly unknown[] = Array.isArray(defs) ? defs : [];
    if (fork !== undefined) this.forked.set(keyOf(path), branches);
    return branches;
  }

  async #listAt(path: Path): Promise<readonly ConductorTask[]> {
    if (path.length === 0) return this.workflow.tasks;
    const [outer, name] = [path.slice(0, -1), Number(path.at(-1))];
    const container = await this.definitionAt(outer);
    if (container === undefined) return [];
    switch (typeOf(container)) {
      case "DO_WHILE":
        return container.loopOver ?? [];
      case "SWITCH":
      case "DECISION":
        return Object.values(container.decisionCases ?? {})[name] ?? container.defaultCase ?? [];
      case "FORK_JOIN_DYNAMIC":
        return [readTask((await this.branchesOf(outer))[name]) ?? []].flat();
      default:
        return container.forkTasks?.[name] ?? [];
    }
  }

  async #joined(join: Task, around: readonly Task[]): Promise<Payload> {
    const members =
      join.members?.flatMap((number) => this.numbered(number) ?? []) ??
      (await this.membersOf(join));
    const given = (await this.#outputs(members, around)).filter(
      ([, output]) => Object.keys(output).length > 0,
    );
    // In a loop, they are named with the number of the JOIN's iteration.
    return Object.fromEntries(
      given.map(([{ reference }, output]) => [
        shownReference({ reference, path: join.path }),
        output,
      ]),
    );
  }

  async #outputs(
    tasks: readonly Task[],
    around: readonly Task[],
  ): Promise<readonly (readonly [Task, Payload])[]> {
    // Loads all outputs with one statement. The loop below would otherwise send one for each task.
    await this.#stored(tasks, "output");
    const outputs: (readonly [Task, Payload])[] = [];
    for (const task of tasks) outputs.push([task, await this.output(task, around)]);
    return outputs;
  }

  async #stored(tasks: readonly Pick<Task, "number">[], side: Side): Promise<readonly Payload[]> {
    const numbers = tasks.map(({ number }) => number);
    const texts = await this.#journal.texts(numbers, side, this.#read);
    return texts.map((text, index) => {
      const key = `${side} ${numbers[index]}`;
      const known = this.#parsed.get(key);
      if (known?.text === text) return known.value;
      const read = readJson(text);
      const value = isJsonObject(read) ? read : {};
      this.#parsed.set(key, { text, value });
      return value;
    });
  }
}

function isOfEarlierIteration(path: Path, other: Path): boolean {
  const depth = path.findIndex((part, at) => part !== other[at]);
  return depth % 2 === 1 && orderOf(path, other) === "before";
}

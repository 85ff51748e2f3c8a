/**
 * A naive interpreter of one run, written from docs/workflow-reference.md. It shares no code with the compiler or the decider: it
 * walks the definition, and after each change it looks at all steps again.
 */
import type {
  StepDefinition,
  StepDefinitions,
  StepState,
  WorkflowDefinition,
} from "@baton/server/internal";

import { Memory, type Place } from "./reference-memory.ts";
import * as steps from "./reference-steps.ts";
import { asText, fill, Invalid, isTrue, type Scope } from "./reference-values.ts";

export type Outcome = "succeeded" | "failed" | "cancelled";

/** A job, or a step's hold on a child run. */
export interface Work {
  readonly run: ReferenceRun;
  readonly node: Node;
  /** Absent: it is a compensation. */
  readonly item: Item | undefined;
  readonly step: StepDefinition;
  /** For an item of `each` with `steps`, all that it sees. */
  readonly input: unknown;
  /** Of a compensation, what it undoes. */
  readonly place?: Place;
  readonly order: "start" | "retry" | "undo";
  child: ReferenceRun | undefined;
}

/** An item of `each`. Any other job or child workflow is one item. */
export interface Item {
  readonly value: unknown;
  state: "pending" | "running" | Outcome;
  output: unknown;
  work: Work | undefined;
  child: ReferenceRun | undefined;
  /** Its child workflow has unfinished compensations. */
  isLeftOver?: boolean;
}

export interface Progress {
  readonly items: Item[];
  isStopping: boolean;
  iteration: number;
  /** Of variables, before it. */
  readonly writes: ReferenceRun["writes"];
}

export type Node = steps.Node<Progress>;
export type Undo = Omit<Work, "run" | "item">;

export class ReferenceRun {
  readonly definition: Omit<WorkflowDefinition, "name">;
  readonly nodes: readonly Node[];
  /** Of an item, what it sees outside. */
  outer: Scope;
  /** Work that has not left the run yet, and work that must stop. */
  started: Work[] = [];
  cancelled: Work[] = [];
  /** Signals that steps have begun to wait for. */
  awaited: { readonly signal: string; readonly isWaiting: () => boolean }[] = [];
  signals: { readonly name: string; readonly payload: unknown }[] = [];
  writes: { readonly name: string; readonly value: unknown; readonly by: readonly Progress[] }[] =
    [];
  stop: { readonly state: Outcome; readonly output?: unknown; readonly by?: Node } | undefined;
  /** Child workflows that a retry continues. */
  readonly children = new Map<Node, ReferenceRun>();
  isForced = false;
  /** Its parent has reset its step. */
  repeat: "due" | "cancelled" | undefined;
  /** What survives a reset. */
  readonly memory = new Memory();
  /** The latest child run, by the id of the place. */
  readonly placed = new Map<string, { readonly key: string; readonly run: ReferenceRun }>();
  isClosing = false;
  undos: Undo[] = [];
  failedUndos: Undo[] = [];
  undoing: { readonly undo: Undo; readonly work: Work } | undefined;
  /** Absent: compensation has not begun. */
  undone: Set<Node> | undefined;
  end: { readonly state: Outcome; readonly output: unknown } | undefined;

  constructor(definition: Omit<WorkflowDefinition, "name">, outer: Scope) {
    this.definition = definition;
    this.outer = outer;
    this.nodes = steps.nodesOf(definition.steps, definition.finally ?? {});
  }

  scope(): Scope {
    const written = Object.fromEntries(this.writes.map(({ name, value }) => [name, value]));
    const views = this.nodes.map((node): [string, unknown] => {
      const { name, step, state, progress } = node;
      if (step.loop !== undefined && state === "running") {
        const iteration = progress?.iteration ?? 0;
        return [name, { state, iteration, item: progress?.items[iteration - 1]?.value ?? null }];
      }
      const output = state === "succeeded" || state === "running" ? node.output : null;
      return [name, { state: steps.shownState(node), output }];
    });
    const variables = { ...this.definition.variables, ...written };
    return { variables, ...this.outer, ...Object.fromEntries(views) };
  }

  isStopped(node: Node): boolean {
    return this.stop !== undefined && (!node.isFinally || this.isForced);
  }

  isBusy(): boolean {
    return this.undoing !== undefined || this.nodes.some(({ state }) => state === "running");
  }

  /** Lets the first step that can do something do it. */
  advance(): boolean {
    return this.nodes.some((node) => {
      try {
        if (node.state === "pending") return this.#consider(node);
        if (node.state !== "running") return false;
        if (node.step.each !== undefined) return this.#advanceEach(node);
        return steps.isBlock(node) && this.#endBlock(node);
      } catch (error) {
        if (!(error instanceof Invalid)) throw error;
        if (node.progress === undefined) node.input = undefined;
        return this.finish(node, "failed");
      }
    });
  }

  #consider(node: Node): boolean {
    const { parent, step } = node;
    const isTurn = parent ? parent.state === "running" : !node.isFinally || this.isClosing;
    const verdict = steps.verdictOf(node);
    if (!isTurn || this.isStopped(node)) return false;
    if (node.isSkippedByHand) return this.finish(node, "skipped");
    if (verdict === "pending") return false;
    if (verdict !== "start") return this.finish(node, verdict);
    const scope = this.scope();
    if (step.if !== undefined && !isTrue(step.if, scope)) return this.finish(node, "skipped");
    const list = fill(step.each ?? step.loop?.items ?? [null], scope);
    if (!Array.isArray(list)) throw new Invalid();
    const items = list.map((value): Item => {
      return {
        value,
        state: "pending",
        output: null,
        work: undefined,
        child: this.children.get(node),
      };
    });
    const progress = { items, isStopping: false, iteration: 1, writes: [...this.writes] };
    Object.assign(node, { state: "running", output: null, progress });
    if (step.loop !== undefined && list.length === 0) {
      return this.finish(node, "succeeded", { iterations: 0, last: null, kept: [] });
    }
    if (step.cases !== undefined) {
      const value = asText(fill(step.switch, scope));
      const chosen = value in step.cases ? value : "default";
      node.output = { case: chosen };
      for (const inner of node.children) if (inner.case !== chosen) inner.state = "skipped";
    }
    if (step.each === undefined && !steps.isBlock(node)) this.#act(node, progress, scope);
    return true;
  }

  #act(node: Node, by: Progress, scope: Scope): void {
    const { step } = node;
    const signal = signalOf(node);
    if (step.task !== undefined || step.workflow !== undefined) return this.startItems(node);
    if (signal !== undefined) {
      const { id } = this.memory.placeOf(node);
      if (this.memory.received.has(id)) return this.take(node, this.memory.received.get(id));
      const buffered = this.signals.find(({ name }) => name === signal);
      this.signals = this.signals.filter((one) => one !== buffered);
      const isWaiting = (): boolean => node.state === "running" && node.progress === by;
      if (buffered === undefined) this.awaited.push({ signal, isWaiting });
      else this.take(node, buffered.payload);
      return;
    }
    for (const [name, template] of Object.entries(step.set ?? {})) {
      this.writes.push({
        name,
        value: fill(template, scope),
        by: [
          by,
          ...steps.blocksAround(node).flatMap((one) => (one.step.loop && one.progress) ?? []),
        ],
      });
    }
    this.finish(node, "succeeded", fill(step.pass ?? null, scope) ?? null);
    if (step.end === undefined || (step.end.state === "succeeded" && this.undone)) return;
    this.halt({ state: step.end.state, output: fill(step.end.output ?? null, scope), by: node });
  }

  take(node: Node, payload: unknown): void {
    const isRejected = node.step.approval && JSON.stringify(payload).includes("false");
    if (!isRejected) this.memory.received.set(this.memory.placeOf(node).id, payload);
    this.finish(node, isRejected ? "failed" : "succeeded", payload);
  }

  startItems(node: Node): void {
    const { step, progress } = node;
    for (const [index, item] of (progress?.items ?? []).entries()) {
      if (item.state !== "pending" || count(node, "running") === step.parallelMax) continue;
      const scope = {
        ...this.scope(),
        ...(step.each !== undefined && { item: item.value, index }),
      };
      const input = step.steps ? scope : fill(node.input ?? step.input ?? null, scope);
      const { child } = item;
      item.state = "running";
      const place = this.memory.placeOf(node, step.each === undefined ? undefined : index);
      item.work = {
        run: this,
        place,
        node,
        item,
        step,
        input,
        child,
        order: child ? "retry" : "start",
      };
      this.started.push(item.work);
    }
  }

  #advanceEach(node: Node): boolean {
    const { step, progress } = node;
    const before = count(node, "running");
    if (progress?.isStopping === false) this.startItems(node);
    if (count(node, "running") > 0) return count(node, "running") > before;
    const isGood = count(node, "failed") <= (step.failuresMax ?? 0);
    if (isGood && count(node, "pending") + count(node, "cancelled") === 0) {
      return this.finish(
        node,
        "succeeded",
        progress?.items.map(({ output }) => output),
      );
    }
    return this.finish(node, this.isStopped(node) ? "cancelled" : "failed");
  }

  #endBlock(node: Node): boolean {
    const { step, progress, children } = node;
    const states = children.map(steps.passedState);
    const isGood = states.every((one) => ["succeeded", "skipped", "ignored"].includes(one));
    if (states.includes("running")) return false;
    if (this.isStopped(node) && (!isGood || step.loop)) return this.finish(node, "cancelled");
    if (!states.every(steps.hasEnded)) return false;
    if (!isGood) return this.finish(node, states.includes("failed") ? "failed" : "blocked");
    if (step.loop === undefined || progress === undefined) {
      return this.finish(node, "succeeded", node.output);
    }
    const { items, while: condition, iterationsMax = 1_000 } = step.loop;
    const hasItem = items === undefined || progress.iteration < progress.items.length;
    const goesOn = (condition === undefined || isTrue(condition, this.scope())) && hasItem;
    if (!goesOn) {
      const outputs = children.map((one) => [
        one.name,
        one.state === "succeeded" ? one.output : null,
      ]);
      const last: unknown = Object.fromEntries(outputs);
      return this.finish(node, "succeeded", { iterations: progress.iteration, last, kept: [last] });
    }
    if (progress.iteration >= iterationsMax) return this.finish(node, "failed");
    progress.iteration += 1;
    for (const inner of this.nodes)
      if (inner !== node && steps.isIn(inner, node)) this.clear(inner);
    return true;
  }

  finish(node: Node, state: StepState, output: unknown = null): true {
    const isIgnored = state === "failed" && node.step.optional === true;
    node.state = isIgnored ? "ignored" : state;
    if (state === "succeeded") node.output = output;
    if (state === "succeeded" && node.step.each === undefined) this.#remember(node, this.scope());
    const isCovered = steps.blocksAround(node).some(({ step }) => step.optional === true);
    const isFatal = node.state === "failed" && !isCovered && !node.isFinally;
    if (isFatal && this.definition.failFast === true) this.halt({ state: "failed" });
    return true;
  }

  #remember(node: Node, scope: Scope, index?: number): void {
    const { compensate: step } = node.step;
    if (step === undefined) return;
    const input = fill(step.input ?? null, scope);
    const place = this.memory.placeOf(node, index);
    this.undos.push({ node, step, input, place, order: "start", child: undefined });
  }

  /** A job or a child run has ended. */
  ended(work: Work, state: Outcome, output: unknown): void {
    const { node, item, child } = work;
    const hasLeftovers = child?.hasLeftovers() === true;
    if (work === this.undoing?.work) {
      const { undo } = this.undoing;
      this.undoing = undefined;
      const isDone =
        work.order === "undo" ? !hasLeftovers && !child?.hasLeftoverChild() : state === "succeeded";
      if (isDone && undo.place) this.memory.undo(undo.place);
      if (isDone) this.undone?.add(node);
      else
        this.failedUndos.unshift({
          ...undo,
          child,
          ...(undo.order === "start" && child && { order: "retry" }),
        });
      return;
    }
    if (item?.work !== work || node.progress?.items.includes(item) !== true) return;
    const isStopped = node.progress.isStopping;
    item.state = state === "cancelled" && !isStopped ? "failed" : state;
    item.output = state === "succeeded" ? output : null;
    item.child = child;
    const isLeftOver = hasLeftovers || child?.hasLeftoverChild() === true;
    item.isLeftOver = hasLeftovers ? node.step.steps === undefined : isLeftOver;
    if (node.step.each === undefined) {
      if (child !== undefined) this.children.set(node, child);
      if (!isLeftOver) return void this.finish(node, item.state, output);
      node.state = "failed";
      return this.halt({ state: "failed" });
    }
    if (hasCompensation(node.step.steps) && (state === "succeeded" || hasLeftovers)) {
      this.undos.push({ node, step: node.step, input: null, order: "undo", child });
    }
    if (isLeftOver) {
      item.state = "cancelled";
      this.cancelWork(node);
      this.halt({ state: "failed" });
    }
    if (state === "succeeded") {
      const index = node.progress.items.indexOf(item);
      const own = { [node.name]: { state, output }, item: item.value, index };
      this.#remember(node, { ...this.scope(), ...own }, index);
    }
    if (!isStopped && count(node, "failed") > (node.step.failuresMax ?? 0)) this.cancelWork(node);
  }

  /** Work that has not left the run never starts. */
  cancelWork({ progress }: Node): void {
    if (progress === undefined) return;
    progress.isStopping = true;
    for (const item of progress.items) {
      if (item.work === undefined || !this.started.includes(item.work)) continue;
      item.state = "cancelled";
      this.started = this.started.filter((work) => work !== item.work);
    }
    if (!progress.items.some(({ state }) => state === "running")) return;
    // An item that has failed may have been retried by hand.
    this.cancelled.push(...progress.items.flatMap(({ work }) => work ?? []));
  }

  halt(stop: NonNullable<ReferenceRun["stop"]>): void {
    this.stop ??= stop;
    if (this.isForced && this.undoing !== undefined) this.cancelled.push(this.undoing.work);
    for (const node of this.nodes) {
      if (node.state !== "running" || !this.isStopped(node) || steps.isBlock(node)) continue;
      this.cancelWork(node);
      if (node.step.each === undefined && count(node, "running") === 0) node.state = "cancelled";
    }
  }

  /** Makes one step as if it had never started. */
  clear(node: Node): void {
    Object.assign(node, { state: "pending", progress: undefined, isSkippedByHand: false });
    node.input = undefined;
    this.children.delete(node);
  }

  hasLeftovers(): boolean {
    return this.undone !== undefined && this.undos.length + this.failedUndos.length > 0;
  }

  hasLeftoverChild(): boolean {
    return this.nodes.some(
      ({ state, progress }) =>
        ["failed", "cancelled"].includes(state) && progress?.items.some((item) => item.isLeftOver),
    );
  }

  /** Whether the steps before `finally`, or those in it, are over. */
  isOver(isFinally: boolean): boolean {
    return this.nodes
      .filter((node) => node.parent === undefined && node.isFinally === isFinally)
      .every((node) =>
        this.isStopped(node) ? node.state !== "running" : steps.hasEnded(steps.passedState(node)),
      );
  }

  outcome(): Outcome {
    const hasFailed = this.nodes.some(({ parent, state }) => !parent && state === "failed");
    return this.stop?.state ?? (hasFailed || this.undone ? "failed" : "succeeded");
  }

  /** Starts the next compensation, or `finally`. */
  cleanUp(): boolean {
    if (this.outcome() !== "succeeded" && this.undos.length > 0) {
      this.undone ??= new Set();
      const undo = this.isForced ? undefined : this.undos.pop();
      if (undo !== undefined) {
        this.undoing = { undo, work: { ...undo, run: this, item: undefined } };
        this.started.push(this.undoing.work);
        return true;
      }
    }
    if (this.isClosing) return false;
    this.isClosing = true;
    return true;
  }

  /** Makes all steps pending. The run keeps its memory and what it has to undo. */
  beginAgain(): void {
    for (const node of this.nodes) this.clear(node);
    Object.assign(this, {
      writes: [],
      stop: undefined,
      undone: undefined,
      repeat: undefined,
      isClosing: false,
    });
  }

  close(): void {
    this.repeat &&= "cancelled";
    const scope = this.scope();
    const isNeeded = (node: Node): boolean =>
      this.nodes.some(({ all, any }) => all.has(node) || any.has(node));
    const lastOf = (node: Node): readonly Node[] => {
      if (isNeeded(node)) return [];
      return steps.isGroup(node) ? node.children.flatMap(lastOf) : [node];
    };
    const last = this.nodes.filter((node) => !node.parent && !node.isFinally).flatMap(lastOf);
    const outputs = last.map(({ name }) => [name, `\${${name}.output}`] as const);
    const usual = last.length === 1 ? outputs[0]?.[1] : Object.fromEntries(outputs);
    const output = this.stop ? this.stop.output : fill(this.definition.output ?? usual, scope);
    const isLeftOver = this.hasLeftovers() || this.hasLeftoverChild();
    const isKnown = this.isForced && this.outcome() === "cancelled";
    const state = isLeftOver && !isKnown ? "failed" : this.outcome();
    this.end = { state, output: state === "succeeded" ? (output ?? null) : null };
  }
}

export function signalOf({ name, step }: Node): string | undefined {
  return step.approval === undefined ? step.wait?.signal : `approval:${name}`;
}

function count({ progress }: Node, state: Item["state"]): number {
  return progress?.items.filter((item) => item.state === state).length ?? 0;
}

export function hasCompensation(inner: StepDefinitions = {}): boolean {
  return Object.values(inner).some(
    (step) =>
      step.compensate !== undefined ||
      [step.steps, ...Object.values(step.cases ?? {})].some((one) => hasCompensation(one)),
  );
}

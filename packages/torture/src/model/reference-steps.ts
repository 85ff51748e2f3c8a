/** The steps of the reference interpreter, and the section "Dependencies" of docs/workflow-reference.md. */
import type { StepDefinition, StepDefinitions, StepState } from "@baton/server/internal";

import { namesIn } from "./reference-values.ts";

export interface Node<Progress> {
  readonly name: string;
  readonly step: StepDefinition;
  readonly parent: Node<Progress> | undefined;
  readonly case: string | undefined;
  readonly isFinally: boolean;
  readonly children: Node<Progress>[];
  /** With `needsAny`, what `needs` names. */
  readonly any: Set<Node<Progress>>;
  readonly all: Set<Node<Progress>>;
  state: StepState;
  output: unknown;
  isSkippedByHand: boolean;
  /** Of a rerun. */
  input: unknown;
  /** Of its current execution. */
  progress: Progress | undefined;
}

type AnyNode = Node<unknown>;

/** All steps, in the order of the definition. */
export function nodesOf<Progress>(
  steps: StepDefinitions,
  last: StepDefinitions,
): readonly Node<Progress>[] {
  const nodes: Node<Progress>[] = [];
  type Place = Pick<Node<Progress>, "parent" | "case" | "isFinally">;
  const add = (inner: StepDefinitions, place: Place): void => {
    for (const [name, step] of Object.entries(inner)) {
      const node: Node<Progress> = {
        ...{ name, step, ...place, children: [], any: new Set(), all: new Set() },
        ...{ state: "pending", output: null, isSkippedByHand: false },
        ...{ input: undefined, progress: undefined },
      };
      nodes.push(node);
      place.parent?.children.push(node);
      const inside = { ...place, parent: node, case: undefined };
      if (step.each === undefined) add(step.steps ?? {}, inside);
      for (const [label, ofCase] of Object.entries(step.cases ?? {})) {
        add(ofCase, { ...inside, case: label });
      }
    }
  };
  add(steps, { parent: undefined, case: undefined, isFinally: false });
  add(last, { parent: undefined, case: undefined, isFinally: true });
  for (const node of nodes) {
    const { needs = [], needsAny = false, ...rest } = node.step;
    const read = namesIn(isBlock(node) ? { ...rest, steps: null, cases: null } : rest);
    for (const other of nodes) {
      const isNamed = [needs].flat().includes(other.name);
      if (!isNamed && !read.includes(other.name)) continue;
      if (other.isFinally !== node.isFinally || isIn(node, other) || isIn(other, node)) continue;
      unitOf(node, other)[isNamed && needsAny ? "any" : "all"].add(unitOf(other, node));
    }
  }
  for (const node of nodes) for (const one of node.any) node.all.delete(one);
  return nodes;
}

/** What stands for a step in its relation to another one. */
function unitOf<Progress>(node: Node<Progress>, other: AnyNode): Node<Progress> {
  return (
    blocksAround(node).findLast((block) => !isPlainGroup(block) && !isIn(other, block)) ?? node
  );
}

/** The innermost first. */
export function blocksAround<Progress>(node: Node<Progress>): Node<Progress>[] {
  return node.parent === undefined ? [] : [node.parent, ...blocksAround(node.parent)];
}

/** A step is in itself. */
export function isIn(node: AnyNode, block: AnyNode): boolean {
  return node === block || blocksAround(node).includes(block);
}

export function isBlock({ step }: AnyNode): boolean {
  return step.cases !== undefined || (step.steps !== undefined && step.each === undefined);
}

export function isGroup(node: AnyNode): boolean {
  return isBlock(node) && node.step.loop === undefined && node.step.cases === undefined;
}

function isPlainGroup(node: AnyNode): boolean {
  const { optional = false, needsAny = false, when = "succeeded" } = node.step;
  return isGroup(node) && !optional && !needsAny && when === "succeeded";
}

export function hasEnded(state: StepState): boolean {
  return state !== "pending" && state !== "running" && state !== "cancelled";
}

/** The steps of a block that ended without starting share its fate. */
export function shownState(node: AnyNode): StepState {
  if (node.state !== "pending" || node.parent === undefined) return node.state;
  const outer = shownState(node.parent);
  if (!hasEnded(outer)) return "pending";
  return outer === "failed" || outer === "blocked" ? "blocked" : "skipped";
}

/** The state for the steps that depend on it. */
export function passedState(node: AnyNode): StepState {
  const byHand = [node, ...blocksAround(node)].find(
    (one) => one.isSkippedByHand && one.state === "skipped",
  );
  if (byHand === undefined) return shownState(node);
  const verdict = verdictOf(byHand);
  return verdict === "start" ? "skipped" : verdict;
}

/** What its dependencies say about a step. */
export function verdictOf(node: AnyNode): "start" | "pending" | "skipped" | "blocked" {
  const any = [...node.any].map(passedState);
  const hasWinner = any.includes("succeeded");
  const states = [...[...node.all].map(passedState), ...(hasWinner ? [] : any)];
  if (!states.every(hasEnded)) return "pending";
  const hasFailed = states.includes("failed") || states.includes("blocked");
  if (node.step.when === "ended") return "start";
  if (node.step.when === "failed") return hasFailed ? "start" : "skipped";
  if (hasFailed) return "blocked";
  return any.length > 0 && !hasWinner ? "skipped" : "start";
}

/** The steps of a workflow as lines of a drawn graph. */
import { drawGraph } from "./draw-graph.ts";

export interface GraphStep {
  /** By index. */
  readonly needs: readonly number[];
  /** The step that it is in. */
  readonly block: number | undefined;
  readonly isFinally: boolean;
  /** A compensation of the run, which counts as a `finally` step too. */
  readonly isCompensation?: boolean;
  /** Parallel steps of the same kind may share a line. */
  readonly kind: string;
}

export interface StepLine {
  /** The drawing, with `●` in the place of the step. */
  readonly graph: string;
  /** None: a line that only connects. Several: parallel steps of the same kind. */
  readonly steps: readonly number[];
  /** Blocks around it. */
  readonly depth: number;
  readonly section: (typeof SECTIONS)[number];
}

/** In the order in which they run. */
const SECTIONS = ["steps", "compensation", "finally"] as const;

/** More parallel steps of the same kind than this share one line. */
const PARALLEL_LINES_MAX = 12;
/** Larger graphs are listed, not drawn. */
const DRAWN_NODES_MAX = 1_000;

interface Node {
  readonly steps: number[];
  needs: readonly number[];
}

/** Lines from the first step to the last, and then those of the steps for the end. */
export function stepLines(steps: readonly GraphStep[]): readonly StepLine[] {
  const flat = flatNeeds(steps);
  const sections = steps.map(({ isFinally, isCompensation }) =>
    isCompensation === true ? "compensation" : isFinally ? "finally" : "steps",
  );
  return SECTIONS.flatMap((section) => {
    const chosen = [...steps.keys()].filter((step) => sections[step] === section);
    return sectionLines(steps, flat, chosen).map((line) => ({ ...line, section }));
  });
}

function sectionLines(
  steps: readonly GraphStep[],
  flat: readonly (readonly number[])[],
  chosen: readonly number[],
): readonly Omit<StepLine, "section">[] {
  if (chosen.length === 0) return [];
  const depthOf = (step: number | undefined): number => {
    const block = step === undefined ? undefined : steps[step]?.block;
    return block === undefined ? 0 : 1 + depthOf(block);
  };
  const nodes = inOrder(folded(steps, flat, chosen));
  const drawn = nodes.length <= DRAWN_NODES_MAX ? drawGraph(withoutShortcuts(nodes)) : undefined;
  const lines =
    drawn ?? nodes.map((_node, node) => ({ node, text: nodes[node]?.steps.length ? "●" : "" }));
  return lines.map(({ node, text }) => {
    const own = node === undefined ? [] : (nodes[node]?.steps ?? []);
    return { graph: text, steps: own, depth: depthOf(own[0]) };
  });
}

/** Blocks are opened: their first steps follow the block, and what needs the block follows their last steps. */
function flatNeeds(steps: readonly GraphStep[]): readonly (readonly number[])[] {
  const isNeeded = new Set(steps.flatMap(({ needs }) => needs));
  const lastOf = new Map<number, number[]>();
  for (const [step, { block }] of steps.entries()) {
    if (block === undefined || isNeeded.has(step)) continue;
    const last = lastOf.get(block);
    if (last === undefined) lastOf.set(block, [step]);
    else last.push(step);
  }
  const ends = (step: number): readonly number[] => lastOf.get(step)?.flatMap(ends) ?? [step];
  return steps.map(({ needs, block }) => {
    if (needs.length > 0) return [...new Set(needs.flatMap(ends))].toSorted((a, b) => a - b);
    return block === undefined ? [] : [block];
  });
}

/** Makes a node of each step. Many steps of one kind and block, with the same predecessors and successors, share one node. */
function folded(
  steps: readonly GraphStep[],
  flat: readonly (readonly number[])[],
  chosen: readonly number[],
): readonly Node[] {
  const next = new Map<number, number[]>(chosen.map((step) => [step, []]));
  for (const step of chosen) for (const need of flat[step] ?? []) next.get(need)?.push(step);
  const groups = Map.groupBy(chosen, (step) =>
    [steps[step]?.kind, steps[step]?.block, flat[step]?.join(), next.get(step)?.join()].join("|"),
  );
  const nodes: Node[] = [];
  const nodeOf = new Map<number, number>();
  for (const group of groups.values()) {
    const isOne = group.length > PARALLEL_LINES_MAX;
    for (const part of isOne ? [group] : group.map((step) => [step])) {
      for (const step of part) nodeOf.set(step, nodes.length);
      nodes.push({ steps: part, needs: [] });
    }
  }
  for (const node of nodes) {
    const [first = 0] = node.steps;
    node.needs = [...new Set((flat[first] ?? []).flatMap((need) => nodeOf.get(need) ?? []))];
  }
  return nodes;
}

/**
 * Sorts the nodes topologically. A node comes right after the last one that it needs if possible, and otherwise in the order of the
 * definition. A graph with several roots gets an empty node before them.
 */
function inOrder(nodes: readonly Node[]): readonly Node[] {
  const firstStep = (node: number): number => nodes[node]?.steps[0] ?? 0;
  const waiting = nodes.map(({ needs }) => needs.length);
  const next = nodes.map((): number[] => []);
  for (const [node, { needs }] of nodes.entries()) for (const need of needs) next[need]?.push(node);
  const lastFirst = (a: number, b: number): number => firstStep(b) - firstStep(a);
  const ready = [...nodes.keys()].filter((node) => waiting[node] === 0).toSorted(lastFirst);
  const starts = ready.length;
  const order: number[] = [];
  while (ready.length > 0) {
    const node = ready.pop() ?? 0;
    order.push(node);
    const freed = (next[node] ?? []).filter((after) => {
      waiting[after] = (waiting[after] ?? 0) - 1;
      return waiting[after] === 0;
    });
    ready.push(...freed.toSorted(lastFirst));
  }
  const hasStart = starts > 1;
  const place = new Map(order.map((node, at) => [node, at + (hasStart ? 1 : 0)]));
  const ordered = order.map((node): Node => {
    const { steps = [], needs = [] } = nodes[node] ?? {};
    const before = needs.flatMap((need) => place.get(need) ?? []).toSorted((a, b) => a - b);
    return { steps, needs: hasStart && before.length === 0 ? [0] : before };
  });
  return hasStart ? [{ steps: [], needs: [] }, ...ordered] : ordered;
}

/** Needs that follow from others are left out. */
function withoutShortcuts(nodes: readonly Node[]): readonly (readonly number[])[] {
  const before: Set<number>[] = [];
  return nodes.map(({ needs }, node) => {
    const indirect = new Set(needs.flatMap((need) => [...(before[need] ?? [])]));
    before[node] = new Set([...indirect, ...needs]);
    return needs.filter((need) => !indirect.has(need));
  });
}

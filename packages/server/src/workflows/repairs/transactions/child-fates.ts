/**
 * Finds out what a repair does with each failed or cancelled run below the repaired one. The questions about a child depend on that: a child
 * that begins again repeats its succeeded steps, and a child that is replaced runs nothing, so answers about its steps would be ignored.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { unpackStep } from "../../definitions/domain/program.ts";
import { addressOfChild } from "../../graphs/domain/earlier-child.ts";
import type { GraphRun } from "../../graphs/domain/graph-run.ts";
import { fatesOf, type StepFates, type StepPlace } from "../../graphs/domain/step-fates.ts";
import { retryBelow, type Fate } from "../../repair-rules/domain/children.ts";
import { storedStepStates, type Repair } from "../../runs/domain/run-state.ts";
import { runIsSuperseded } from "../../runs/store/run-command.ts";
import { runFull } from "../../runs/store/run-read.ts";
import { runPlacesRead, runsFailedBelow, type FailedBelow } from "../../runs/store/run-tree.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { summaryBelow, summaryOf, type Summary } from "./function-summary.ts";
import { mapChildren } from "./map-children.ts";
import { readGraph } from "./stored-graph.ts";

/** The most parents whose states one repair reads here. The children of further parents count as continued. */
const PARENTS_MAX = 1_000;

/** A step of a run above a child. The child lies below that step. */
interface Place extends StepPlace {
  readonly runId: string;
}

export interface FailedChild extends FailedBelow {
  readonly fate: Fate;
  /** The runs above the child, up to the repaired one. */
  readonly callerIds: readonly string[];
  /** The steps of those runs, in the same order. */
  readonly places: readonly Place[];
  /** The child is known not to be superseded: a function's history names it, or a step in a loop still has its idempotency key. */
  readonly isCurrent: boolean;
  /** A graph above the child has a reaction, and no question about that graph's own steps covers the child. */
  readonly isBelowReaction: boolean;
}

/** @returns undefined for a child that the repair leaves as it is, such as one whose failure its parent has handled */
type FateOf = (child: FailedBelow) => Fate | undefined;

interface Parent {
  readonly fateOf: FateOf;
  readonly isCurrent?: (child: FailedBelow) => boolean;
  readonly graph?: StepFates;
}

/** What the fates of the children depend on. */
export interface FateQuery {
  readonly repair: Repair;
  /** Whether a reaction in another run puts the effects of this graph in question, so that the answers about those effects count. */
  readonly isInQuestion: (graphId: string) => boolean;
}

const UNREAD: Parent = { fateOf: () => "continued" };

/** The children of {@link failedChildrenOf}: the functions, and all others. */
export async function childrenByKind(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  query: FateQuery,
): Promise<Readonly<Record<"called" | "graphs", readonly FailedChild[]>>> {
  const [called, graphs] = [new Array<FailedChild>(), new Array<FailedChild>()];
  for (const child of await failedChildrenOf(tx, dependencies, top, query)) {
    const { isFunction } = await dependencies.programs.get(tx, child.program_id);
    (isFunction === true ? called : graphs).push(child);
  }
  return { called, graphs };
}

/** The failed and cancelled runs below `top` that the repair continues, resets or replaces. Each comes before its own children. */
async function failedChildrenOf(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  query: FateQuery,
): Promise<readonly FailedChild[]> {
  const byParent = Map.groupBy(await runsFailedBelow(tx, top.id), (child) => child.parent_id);
  if (byParent.size === 0) return [];
  const found: FailedChild[] = [];
  const addChildren = (
    id: string,
    { fateOf, isCurrent, graph }: Parent,
    above?: FailedChild,
  ): void => {
    const callerIds = [id, ...(above?.callerIds ?? [])];
    for (const child of byParent.get(id) ?? []) {
      const own = fateOf(child);
      if (own === undefined) continue;
      const fate = above?.fate === "replaced" ? "replaced" : own;
      const step = stepOf(child);
      const place = { runId: id, ...(graph?.placeOf(step) ?? { step, isPassed: false }) };
      found.push({
        ...{ ...child, fate, callerIds, isCurrent: isCurrent?.(child) === true },
        places: [place, ...(above?.places ?? [])],
        isBelowReaction: above?.isBelowReaction === true || graph?.exposes(step) === true,
      });
    }
  };
  addChildren(top.id, await readTop(tx, dependencies, top, { ...query, byParent }));
  let readCount = 0;
  // Each round reads the runs that the round before it has added, which are one level further down.
  for (let from = 0; from < found.length;) {
    const level = found.slice(from).filter(({ id }) => byParent.has(id));
    from = found.length;
    const parents = await mapChildren(level, async (child) => {
      readCount += 1;
      return readCount > PARENTS_MAX
        ? UNREAD
        : readBetween(tx, dependencies, top, { child, byParent, ...query });
    });
    for (const [at, child] of level.entries()) {
      const parent = parents[at];
      if (parent !== undefined) addChildren(child.id, parent, child);
    }
  }
  return found;
}

/**
 * Reads a child for its plan.
 *
 * @returns undefined if the child is superseded, as the child of an earlier execution of its step is. It runs nothing again, so its
 * questions would refuse the repair until the operator had decided about steps that never run.
 */
export async function readChild(
  tx: Transaction,
  top: RunRow,
  { id, isCurrent }: Pick<FailedChild, "id" | "isCurrent">,
): Promise<Awaited<ReturnType<typeof runFull>>> {
  if (!isCurrent && (await runIsSuperseded(tx, id, false))) return undefined;
  return runFull(tx, top.namespace_id, id);
}

interface Search extends FateQuery {
  readonly byParent: ReadonlyMap<string, readonly FailedBelow[]>;
}

async function readTop(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  search: Search,
): Promise<Parent> {
  const { repair } = search;
  if (top.state.function !== undefined) return functionParent(await summaryOf(tx, top, repair));
  const graph = await readGraph(tx, dependencies, top);
  if (graph !== undefined && !graph.facts.dialect.isRepairPlain)
    return graphParent(tx, graph, search);
  // A run under Conductor's rules has no questions of its own. Only its retry plans its children.
  const states = storedStepStates(top.state);
  const isContinued = (child: FailedBelow): boolean =>
    repair.kind === "retried" && ["failed", "cancelled"].includes(states.get(stepOf(child)));
  return { fateOf: (child) => (isContinued(child) ? "continued" : undefined) };
}

/** Reads a run between the repaired one and its failed descendants. */
async function readBetween(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  { child, ...search }: Search & { readonly child: FailedChild },
): Promise<Parent | undefined> {
  const { repair } = search;
  const row = await readChild(tx, top, child);
  if (row === undefined) return undefined;
  if (row.state.function !== undefined)
    return functionParent(await summaryBelow(tx, row, repair, child.fate));
  const graph = await readGraph(tx, dependencies, row);
  if (graph === undefined || graph.facts.dialect.isRepairPlain) return UNREAD;
  const retry = retryBelow(repair, child.fate, row.state);
  return graphParent(tx, graph, { ...search, repair: retry }, row.id);
}

function functionParent({ calls }: Summary): Parent {
  return { fateOf: ({ id }) => calls.get(id), isCurrent: () => true };
}

async function graphParent(
  tx: Transaction,
  run: GraphRun,
  { repair, byParent, isInQuestion }: Search,
  childId?: string,
): Promise<Parent> {
  const hasOuterReaction = isInQuestion(run.facts.id);
  const graph = fatesOf(run, { ...repair, hasOuterReaction }, childId);
  // A restart with the latest version may have given the run a program with fewer steps.
  const hasStep = (child: FailedBelow): boolean => stepOf(child) < run.program.steps.length;
  // The iterations of a loop can give their children the same input, and `runIsSuperseded` would then take one child for the replacement of
  // another. The plan would not ask about that child, and the child would refuse every retry.
  const ids = (byParent.get(run.facts.id) ?? [])
    .filter((child) => hasStep(child) && run.loopsAround(stepOf(child)).length > 0)
    .map(({ id }) => id);
  const inLoops = new Map<string, Fate>();
  for (const child of ids.length === 0 ? [] : await runPlacesRead(tx, ids)) {
    const address = addressOfChild(run, child);
    const fate = address && graph.fateAt(address);
    if (fate !== undefined) inLoops.set(child.id, fate);
  }
  return {
    graph,
    fateOf: (child) =>
      inLoops.get(child.id) ?? (hasStep(child) ? graph.fateOf(stepOf(child)) : undefined),
    isCurrent: ({ id }) => inLoops.has(id),
  };
}

function stepOf(child: FailedBelow): number {
  return unpackStep(child.parent_step).step;
}

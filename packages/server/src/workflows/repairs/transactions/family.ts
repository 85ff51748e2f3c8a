/** Finds the reactions in the runs above and below a repaired one, and the runs whose effects those reactions may have reversed. */
import type { Transaction } from "../../../db/transaction.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { besideReactions } from "./beside-reactions.ts";
import { childrenByKind, type FailedChild, type FateQuery } from "./child-fates.ts";
import { runsNearFailureWorkflows, type RevivedRun } from "./failure-workflows.ts";
import type { ChildAnswers } from "./function-summary.ts";
import { functionsBelow, type Relative } from "./plan-child-functions.ts";
import { planChildGraphs, surveyChildGraphs } from "./plan-child-graphs.ts";
import { hasReactionAbove } from "./plan-parents.ts";

/** The runs around a repaired one, and the reactions of the functions among them. */
interface NearRuns {
  readonly functions: ReadonlyMap<string, Relative>;
  /** The failed children that are functions. */
  readonly called: readonly FailedChild[];
  /** The failed children that are no functions. */
  readonly graphs: readonly FailedChild[];
  /** A function above the repaired run has a reaction. */
  readonly isBelowReaction: boolean;
  /** The runs above the child functions that have reacted to their failures, and the runs near a failure workflow. */
  readonly exposedIds: ReadonlySet<string>;
  /** The child functions with `FailedChild.isBelowReaction`. */
  readonly belowGraphReaction: ReadonlySet<string>;
}

interface GraphSurvey {
  /** The child graphs whose own steps or reactions matter to the repair. */
  readonly chosen: ReadonlySet<FailedChild>;
  /** The runs above the child graphs that have reacted to their failures, and the runs beside any reaction. */
  readonly exposedIds: ReadonlySet<string>;
}

interface Family extends NearRuns {
  readonly survey: GraphSurvey;
}

/** Bounds the searches of one repair. A child that a further search would find refuses by itself. */
const SEARCHES_MAX = 4;

/**
 * A reaction in a child raises questions in a graph. An answer that repeats a step of that graph can then reset further children, such as an
 * optional one, which may have reacted too. So the search is repeated with the graphs that are in question so far.
 *
 * The first search ignores the answers to such questions. Otherwise the pattern in `--not-happened '*'` would reset a refunded optional child,
 * whose refund would make the charge before it a question, and the same pattern would repeat that charge.
 */
export async function readFamily(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RevivedRun,
  repair: Repair,
): Promise<Family> {
  const repeatsSteps = repair.decisions?.some(({ answer }) => answer !== "happened") === true;
  const askedIds = new Set<string>();
  const isInQuestion = (id: string): boolean => askedIds.has(id);
  let family: Family | undefined;
  for (let count = 1; ; count += 1) {
    const near = await readNearRuns(tx, dependencies, top, { repair, isInQuestion });
    const runs = keepExposed(near, family);
    const survey = await surveyGraphs(tx, dependencies, top, runs);
    family = { ...runs, survey: keepExposed(survey, family?.survey) };
    const found = graphsInQuestion(family, top);
    if (!repeatsSteps || count === SEARCHES_MAX || found.isSubsetOf(askedIds)) return family;
    for (const id of found) askedIds.add(id);
  }
}

/**
 * An answer can replace the child whose reaction has raised a question, and the next search then misses that reaction. The question must
 * stay. Otherwise the answer would be refused as unneeded, or the owner of a repaired item would keep a charge that the child has refunded.
 */
function keepExposed<Found extends Pick<NearRuns, "exposedIds">>(
  found: Found,
  earlier: Found | undefined,
): Found {
  return earlier ? { ...found, exposedIds: found.exposedIds.union(earlier.exposedIds) } : found;
}

/** The graphs of the family whose effects a reaction in another run may have reversed. */
function graphsInQuestion(family: Family, top: RunRow): ReadonlySet<string> {
  const { graphs, survey, isBelowReaction } = family;
  const ids = graphs
    .filter((child) => survey.exposedIds.has(child.id) || isNearReaction(family, child))
    .map(({ id }) => id);
  const isTopAsked = isBelowReaction || isAboveReaction(family, top);
  return new Set(isTopAsked && top.state.function === undefined ? [...ids, top.id] : ids);
}

/** Whether a run below the repaired one has reacted, or an `onFailure` workflow has run for the repaired run or for a run below it. */
export function isAboveReaction({ exposedIds, survey }: Family, top: RunRow): boolean {
  return exposedIds.has(top.id) || survey.exposedIds.has(top.id);
}

async function readNearRuns(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RevivedRun,
  query: FateQuery,
): Promise<NearRuns> {
  const isBelowReaction = await hasReactionAbove(tx, dependencies, top);
  const { called, graphs } = await childrenByKind(tx, dependencies, top, query);
  const functions =
    called.length + graphs.length === 0
      ? new Map<string, Relative>()
      : await functionsBelow(tx, top, query.repair, called);
  const reacted = [...functions.values()].filter((one) => one.hasReaction && one.row !== top);
  const children = [...called, ...graphs];
  const followed = await runsNearFailureWorkflows(tx, dependencies, top, children);
  const exposedIds = followed.union(new Set(reacted.flatMap((one) => one.callerIds)));
  const belowGraphReaction = new Set(
    called.filter((one) => one.isBelowReaction).map(({ id }) => id),
  );
  return { functions, called, graphs, isBelowReaction, exposedIds, belowGraphReaction };
}

/** Whether a run above a child graph, or a function below it, has a reaction that puts the child's effects in question. */
function isNearReaction(family: NearRuns, child: FailedChild): boolean {
  const { id, callerIds } = child;
  const { isBelowReaction, exposedIds, functions } = family;
  return (
    isBelowReaction ||
    child.isBelowReaction ||
    exposedIds.has(id) ||
    callerIds.some((callerId) => functions.get(callerId)?.hasReaction)
  );
}

/** Finds the reactions in the child graphs, and the runs that those reactions and the ones of the child functions put in question. */
async function surveyGraphs(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  runs: NearRuns,
): Promise<GraphSurvey> {
  const { called, graphs, functions } = runs;
  const { chosen, reacted } = await surveyChildGraphs(tx, dependencies, top, {
    children: graphs,
    isNearReaction: (child) => isNearReaction(runs, child),
  });
  const isBeside = besideReactions([
    ...reacted,
    ...called.filter(({ id }) => functions.get(id)?.hasReaction),
  ]);
  const beside = [...called, ...graphs].filter(isBeside);
  const exposedIds = new Set([
    ...reacted.flatMap(({ callerIds }) => callerIds),
    ...beside.map(({ id }) => id),
  ]);
  return { chosen, exposedIds };
}

/** Gives the child graphs their decisions. @throws RefusedChange */
export function planGraphs(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  { repair, family }: { readonly repair: Repair; readonly family: Family },
): Promise<readonly ChildAnswers[]> {
  const { chosen, exposedIds } = family.survey;
  return planChildGraphs(tx, dependencies, top, {
    repair,
    children: family.graphs.filter((child) => chosen.has(child) || exposedIds.has(child.id)),
    isNearReaction: (child) => exposedIds.has(child.id) || isNearReaction(family, child),
  });
}

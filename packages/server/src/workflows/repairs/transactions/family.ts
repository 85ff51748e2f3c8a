/** Finds the reactions in the runs above and below a repaired one, and the runs whose effects those reactions may have reversed. */
import type { Transaction } from "../../../db/transaction.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { besideReactions } from "./beside-reactions.ts";
import { childrenByKind, type FailedChild, type Repairs } from "./child-fates.ts";
import { runsNearFailureWorkflows, type RevivedRun } from "./failure-workflows.ts";
import type { ChildAnswers } from "./function-summary.ts";
import { functionsBelow, type Relative } from "./plan-child-functions.ts";
import { planChildGraphs, surveyChildGraphs } from "./plan-child-graphs.ts";
import { hasReactionAbove } from "./plan-parents.ts";
import { askedFunctions } from "./released-callers.ts";

/** The runs around a repaired one, and the reactions of the functions among them. */
interface Family {
  readonly functions: ReadonlyMap<string, Relative>;
  /** The failed children that are functions. */
  readonly called: readonly FailedChild[];
  /** The failed children that are no functions. */
  readonly graphs: readonly FailedChild[];
  /** A function above the repaired run has a reaction. */
  readonly isBelowReaction: boolean;
  /** The id of a child function that has reacted to its failure, which a warning names as an example. Undefined if no child function has. */
  readonly reactedId: string | undefined;
  /** The runs above those child functions, and the runs near a failure workflow. */
  readonly exposedIds: ReadonlySet<string>;
  /** The child functions with `FailedChild.isBelowReaction`. */
  readonly belowGraphReaction: ReadonlySet<string>;
}

export async function readFamily(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RevivedRun,
  repairs: Repairs,
): Promise<Family> {
  const { repair } = repairs;
  const isBelowReaction = await hasReactionAbove(tx, dependencies, top, repair);
  const { called, graphs } = await childrenByKind(tx, dependencies, top, repairs);
  const functions =
    called.length + graphs.length === 0
      ? new Map<string, Relative>()
      : await functionsBelow(tx, top, repair, askedFunctions(top, repair, called));
  const reacted = [...functions.values()].filter((one) => one.hasReaction && one.row !== top);
  const children = [...called, ...graphs];
  const followed = await runsNearFailureWorkflows(tx, dependencies, top, { repair, children });
  const exposedIds = followed.union(new Set(reacted.flatMap((one) => one.callerIds)));
  const reactedId = reacted[0]?.row.id;
  const belowGraphReaction = new Set(
    called.filter((one) => one.isBelowReaction).map(({ id }) => id),
  );
  return { functions, called, graphs, isBelowReaction, reactedId, exposedIds, belowGraphReaction };
}

/** Whether a run above a child graph, or a function below it, has a reaction that puts the child's effects in question. */
function isNearReaction(family: Family, child: FailedChild): boolean {
  const { id, callerIds } = child;
  const { isBelowReaction, exposedIds, functions } = family;
  return (
    isBelowReaction ||
    child.isBelowReaction ||
    exposedIds.has(id) ||
    callerIds.some((callerId) => functions.get(callerId)?.hasReaction)
  );
}

interface PlannedGraphs {
  /** The id of a child graph that has reacted to its failure, which a warning names as an example. Undefined if no child graph has. */
  readonly reactedId: string | undefined;
  /** The runs above those graphs, and the runs beside any reaction. */
  readonly exposedIds: ReadonlySet<string>;
  readonly answers: readonly ChildAnswers[];
}

/** Adds the reactions of the child graphs to those of the family, and then plans the graphs. @throws RefusedChange */
export async function planGraphs(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  { repair, family }: { readonly repair: Repair; readonly family: Family },
): Promise<PlannedGraphs> {
  const { called, graphs, functions } = family;
  const { chosen, reacted } = await surveyChildGraphs(tx, dependencies, top, {
    ...{ repair, children: graphs },
    isNearReaction: (child) => isNearReaction(family, child),
  });
  const isBeside = besideReactions([
    ...reacted,
    ...called.filter(({ id }) => functions.get(id)?.hasReaction),
  ]);
  // Scripts for release 0.4 know no questions about the children beside a reaction.
  const beside = repair.requiresDecisions === true ? [...called, ...graphs].filter(isBeside) : [];
  const exposedIds = new Set([
    ...reacted.flatMap(({ callerIds }) => callerIds),
    ...beside.map(({ id }) => id),
  ]);
  const answers = await planChildGraphs(tx, dependencies, top, {
    repair,
    children: graphs.filter((child) => chosen.has(child) || exposedIds.has(child.id)),
    isNearReaction: (child) => exposedIds.has(child.id) || isNearReaction(family, child),
  });
  return { reactedId: reacted[0]?.id, exposedIds, answers };
}

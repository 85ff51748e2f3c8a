/**
 * Finds out what a retry does with each failed run below the retried one. The questions about a child depend on that: a child that begins
 * again repeats its succeeded steps, and a child that is replaced runs nothing, so answers about its steps would be ignored.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { unpackStep } from "../../definitions/domain/program.ts";
import { restartsOf, type Restarts } from "../../graphs/domain/graph-effects.ts";
import type { Retry } from "../../runs/domain/retry-plan.ts";
import { runFull } from "../../runs/store/run-read.ts";
import { runsFailedBelow, type FailedBelow } from "../../runs/store/run-tree.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { graphOf } from "./stored-graph.ts";

/** The most parents whose states one retry reads here. The children of further parents count as continued. */
const PARENTS_MAX = 1_000;

/**
 * - `continued`: the child goes on where it has failed.
 * - `reset`: its step starts again with the same key, so a child graph begins again.
 * - `replaced`: its step, or that of a run above it, gets a new key, and starts a new child.
 */
export type Fate = "continued" | "reset" | "replaced";

export interface FailedChild extends FailedBelow {
  readonly fate: Fate;
}

/** The failed runs below `top`, by id, in the order of their ids. */
export async function failedChildrenOf(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  retry: Retry,
): Promise<ReadonlyMap<string, FailedChild>> {
  const below = await runsFailedBelow(tx, top.id);
  const byParent = Map.groupBy(below, (child) => child.parent_id);
  const restartsIn = async (id: string, fate: Fate): Promise<Restarts | undefined> => {
    const isTop = id === top.id;
    const row = isTop ? top : await runFull(tx, top.namespace_id, id);
    const graph = row && (await graphOf(tx, dependencies, row));
    // A function continues its calls, and under Conductor's rules a retry asks no questions.
    if (graph === undefined || graph.facts.dialect.isRepairPlain) return undefined;
    return restartsOf(graph, { ...retry, isAll: fate === "reset" }, isTop ? undefined : id);
  };
  // The loop also visits the runs that it adds, so each parent comes before its children.
  const fates = new Map<string, Fate>([[top.id, "continued"]]);
  let readCount = 0;
  for (const [id, fate] of fates) {
    const children = byParent.get(id) ?? [];
    const isRead = children.length > 0 && fate !== "replaced" && (readCount += 1) <= PARENTS_MAX;
    const restarts = isRead ? await restartsIn(id, fate) : undefined;
    for (const child of children) {
      const { step } = unpackStep(child.parent_step);
      if (fate === "replaced" || restarts?.renewed.has(step) === true)
        fates.set(child.id, "replaced");
      else fates.set(child.id, restarts?.reset.has(step) === true ? "reset" : "continued");
    }
  }
  return new Map(below.map((one) => [one.id, { ...one, fate: fates.get(one.id) ?? "continued" }]));
}

/**
 * A graph that is still stopping defers a repair until its children have ended. Those children may be refunding right now, so no plan can
 * list their questions yet.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { waitsForEnd, waitsForFork } from "../../graphs/domain/commands.ts";
import { STILL_STOPPING } from "../../graphs/domain/decided-repair.ts";
import { hasReactions } from "../../graphs/domain/reactions.ts";
import { UnsafeRepair } from "../../repair-rules/domain/decisions.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { runProgramsBelow } from "../../runs/store/run-tree.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { readGraph } from "./stored-graph.ts";

/** Refuses a deferred repair if a child may react to the stop. @throws RefusedChange */
export async function guardStoppingChildren(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  repair: Repair,
): Promise<void> {
  const run = await readGraph(tx, dependencies, top);
  if (run === undefined || run.facts.dialect.isRepairPlain) return;
  if (!waitsForEnd(run, repair) && !waitsForFork(run, repair)) return;
  for (const programId of await runProgramsBelow(tx, top.id, run.runningSteps())) {
    const program = await dependencies.programs.get(tx, programId);
    if (program.isFunction === true || hasReactions(program))
      throw new UnsafeRepair(STILL_STOPPING);
  }
}

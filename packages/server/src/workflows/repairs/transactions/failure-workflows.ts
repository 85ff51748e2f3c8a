/**
 * A run with `onFailure` starts another workflow when it fails, and that workflow may have refunded. It is no child, so the plan cannot look
 * at its steps. It counts as a reaction in the run that has failed.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { hasFailureWorkflow, isFailureFollowed } from "../../graphs/domain/handled-failures.ts";
import { warn } from "../../runs/domain/unresolved.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import type { FailedChild } from "./child-fates.ts";
import { readGraph } from "./stored-graph.ts";

/** The repaired run, with the outcome that it had before it was revived. */
export type RevivedRun = RunRow & { readonly hadFailed: boolean };

/** The runs whose effects a failure workflow may have reversed: each run that has started one, and the runs above and below it. */
export async function runsNearFailureWorkflows(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RevivedRun,
  children: readonly FailedChild[],
): Promise<ReadonlySet<string>> {
  const failed = children.filter((child) => child.had_failed);
  const hadFailed = top.hadFailed || (await isReopenedAfterFailure(tx, dependencies, top));
  const [starterIds, exposedIds] = [new Set<string>(), new Set<string>()];
  let warning: string | undefined;
  for (const run of hadFailed ? [...failed, { ...top, callerIds: [] }] : failed) {
    const program = await dependencies.programs.get(tx, run.program_id);
    if (!hasFailureWorkflow(program)) continue;
    starterIds.add(run.id);
    for (const id of [run.id, ...run.callerIds]) exposedIds.add(id);
    warning = `The failure of run ${run.id} has started the workflow ${program.onFailure}. If that workflow reverses a step that the repair keeps, as a refund does, the run goes on without that effect.`;
  }
  if (warning === undefined) return exposedIds;
  // The plan lists no step of the failure workflow, so only this text tells the operator where to look.
  warn(top.state, warning);
  for (const { id, callerIds } of children)
    if (callerIds.some((callerId) => starterIds.has(callerId))) exposedIds.add(id);
  return exposedIds;
}

/** Whether a run had failed before its parent reopened it. Such a run can be live or cancelled, although it has done nothing since. */
async function isReopenedAfterFailure(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
): Promise<boolean> {
  const { isClosed, ending, function: own } = top.state;
  if (!hasFailureWorkflow(await dependencies.programs.get(tx, top.program_id))) return false;
  if (own !== undefined) return isClosed === true && ending?.state === "failed";
  const graph = await readGraph(tx, dependencies, top);
  return graph !== undefined && isFailureFollowed(graph);
}

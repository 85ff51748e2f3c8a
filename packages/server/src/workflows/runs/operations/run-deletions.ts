/** Operations that delete one finished run. They throw AppError run_not_found and change_refused. */
import { AppError } from "../../../base/errors.ts";
import { operation } from "../../../base/operation.ts";
import { withRetry } from "../../../db/retry.ts";
import { CHANGES_RUN, type WorkflowContext } from "../../context.ts";
import { unresolvedText } from "../domain/unresolved.ts";
import { deleteRun, type RunDeletion } from "../transactions/delete-run.ts";
import { requireRun } from "./run-reads.ts";
import { runOutcome } from "../store/run.ts";

const DELETES = { ...CHANGES_RUN, permission: "jobs:delete" } as const;

export const RUN_DELETIONS = {
  /** Deletes a run with its children and their jobs. */
  runDelete: operation({
    ...DELETES,
    run: (context: WorkflowContext, runId: string) =>
      deleteWholeRun(context, runId, { deletesInDoubt: true }),
  }),
  /** Deletes a run and its jobs, and leaves its children. Only a compatibility API calls it. */
  runRemove: operation({
    ...DELETES,
    run: (context: WorkflowContext, runId: string) =>
      deleteWholeRun(context, runId, { deletesInDoubt: true, isAlone: true }),
  }),
};

export async function deleteWholeRun(
  context: WorkflowContext,
  runId: string,
  deletion: Omit<RunDeletion, "namespaceId">,
): Promise<void> {
  const { db, namespaceId, announce } = context;
  const { outcome: end, state } = await requireRun(context, runId);
  const refused = (message: string, reason: string): AppError =>
    new AppError("change_refused", message, { runId, reason });
  if (end === "running")
    throw refused(`Run ${runId} is still running. Cancel it first.`, "unfinished");
  if (state.unresolvedCount !== undefined)
    throw refused(
      `Cannot remove run ${runId}. ${unresolvedText(state)} Undo or dismiss them first.`,
      "unresolved",
    );
  using _ = await context.changeTurns.enter(context.caller.name);
  for (;;) {
    const { outcome, ids } = await withRetry(db, () =>
      db.transaction((tx) => deleteRun(tx, runId, { ...deletion, namespaceId })),
    );
    announce({ changedJobIds: ids });
    if (typeof outcome === "object") throw outcome.error;
    if (outcome === "deleted") return;
    if (outcome === "partly") continue;
    // Either a try whose response was lost has deleted the run, or a repair has reopened it.
    if ((await withRetry(db, () => runOutcome(db, namespaceId, runId))) === undefined) return;
    throw refused(`Run ${runId} is running again. Cancel it first.`, "changed_meanwhile");
  }
}

/** The pauses that a run gives itself: a function whose code does not fit its history, and any run that must ask an operator. */
import { storableText } from "../../../base/cut-text.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { repairCountRead } from "../../../engine/jobs/store/repair-count.ts";
import { namespaceNames } from "../../../engine/jobs/store/namespace.ts";
import { PAUSED_BY_BATON } from "../../../engine/pauses/domain/pause.ts";
import { pauseReason, type Pause } from "../../repair-rules/domain/retry-hint.ts";
import { runCommandInsert } from "../../runs/store/run-command.ts";
import type { RunEvent } from "../../runs/domain/decision.ts";
import { askedSteps } from "../../graphs/domain/held-steps.ts";
import { runIsMismatched } from "../../functions/store/function-record.ts";
import { runLock, runPause, runResume, type RunRow } from "../../runs/store/run.ts";

export async function pauseItself(
  tx: Transaction,
  { id, namespace_id: namespaceId }: RunRow,
  pause: Pause,
): Promise<void> {
  const [namespace = ""] = (await namespaceNames(tx, [namespaceId])).values();
  const repairCount = await repairCountRead(tx, id);
  const reason = pauseReason(pause, { runId: id, namespace, repairCount });
  const paused = { by: PAUSED_BY_BATON, reason: storableText(reason) };
  await Promise.all([
    runPause(tx, id, paused),
    runCommandInsert(tx, [id], { kind: "paused", ...paused }),
  ]);
}

export async function endOwnPause(tx: Transaction, id: string): Promise<void> {
  await Promise.all([
    runResume(tx, id),
    runCommandInsert(tx, [id], { kind: "resumed", by: PAUSED_BY_BATON }),
  ]);
}

/**
 * Ends the pause of a locked graph that waits at a held step, for a command that does not answer the question, such as a skip. If the run
 * comes to the step again, it pauses again.
 *
 * @returns the row as it is afterwards, and the events that must follow the command
 */
export async function leaveQuestion(
  tx: Transaction,
  row: RunRow,
): Promise<{ readonly row: RunRow; readonly resumed: readonly RunEvent[] }> {
  if (askedSteps(row.state).length === 0 || !(await runIsMismatched(tx, row.id)))
    return { row, resumed: [] };
  await endOwnPause(tx, row.id);
  const [{ is_paused: isPaused } = row] = await runLock(tx, [row.id]);
  return { row: { ...row, is_paused: isPaused }, resumed: [{ kind: "resumed" }] };
}

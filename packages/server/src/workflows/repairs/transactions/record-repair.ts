/** Writes an accepted repair into its run's history, unless it may be the previous repair once more. */
import type { Transaction } from "../../../db/transaction.ts";
import { repeats } from "../../repair-rules/domain/survey.ts";
import { RefusedChange } from "../../runs/domain/decision.ts";
import type { RepairOptions } from "../../runs/domain/retry-plan.ts";
import {
  runCommandInsert,
  runRepairIsLast,
  type NewRunCommand,
} from "../../runs/store/run-command.ts";

/**
 * Suppose that a script sends a retry with answers twice, and that the run fails again in between. The answers would then apply to a failure
 * that no one has looked at. Only a repair count or the id of the questions shows that the caller means the new failure.
 *
 * @param repairCount the number of repairs that the run has accepted
 * @throws RefusedChange
 */
export async function recordRepair(
  tx: Transaction,
  runId: string,
  command: NewRunCommand,
  { given, repairCount }: { readonly given: RepairOptions; readonly repairCount: number },
): Promise<void> {
  const isUnbound = (given.repairCount ?? given.questionsId) === undefined;
  // An operator may answer `happened` for one named step twice, as when correcting its result. That repeats no effect, so it is allowed.
  const isRisky = given.decisions?.some(
    ({ step, answer }) => repeats(answer) || step.endsWith("*"),
  );
  if (isUnbound && isRisky === true && (await runRepairIsLast(tx, runId, command)))
    throw new RefusedChange(
      `The run has accepted the same repair last time, so this one may have been sent twice. Make a new dry run. If the answers are still true, send them with the repair count ${repairCount} (--repair-count ${repairCount}).`,
    );
  await runCommandInsert(tx, [runId], command);
}

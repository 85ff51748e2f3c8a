/** The redrive of a dead job that belongs to a run. It is a repair without decisions, in which the job's step starts a new job. */
import { AppError } from "../../../base/errors.ts";
import { commandText } from "../../../base/shell/command-line.ts";
import { namespaceNames } from "../../../engine/jobs/store/namespace.ts";
import type { Effects } from "../../../engine/jobs/transactions/effects.ts";
import type { RedriveChecks } from "../../../engine/jobs/transactions/job-owner.ts";
import type { Approver } from "../../approvals/domain/approvers.ts";
import { UndecidedRepair, undecidedText } from "../../repair-rules/domain/decisions.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import type { ChangedRun } from "../../decisions/transactions/change-runs.ts";
import { planRepair, repairRun, type DryRun } from "./repair-run.ts";

/** The job's step in its run, and what the caller wants checked. */
type Redrive = Pick<Extract<Repair, { readonly kind: "redriven" }>, "step" | "branch"> &
  RedriveChecks;

/** @throws AppError run_not_found, change_refused */
export function redriveStep(run: ChangedRun, redrive: Redrive, by: Approver): Promise<Effects> {
  return namingRetry(
    run,
    repairRun(run, () => redriveOf(redrive), by),
  );
}

/** The dry run of {@link redriveStep}. @throws the same errors */
export function planRedrive(run: ChangedRun, redrive: Redrive, by: Approver): Promise<DryRun> {
  return namingRetry(
    run,
    planRepair(run, () => redriveOf(redrive), by),
  );
}

function redriveOf({ step, branch, repairCount }: Redrive): Repair {
  return { kind: "redriven", step, branch, repairCount };
}

/** The caller of a redrive knows only the job. If decisions are needed, the refusal names the command of the run that takes them. */
async function namingRetry<Result>(
  { db, namespaceId, runId }: ChangedRun,
  repair: Promise<Result>,
): Promise<Result> {
  try {
    return await repair;
  } catch (error) {
    if (!(error instanceof AppError && error.cause instanceof UndecidedRepair)) throw error;
    const [namespace = ""] = (await namespaceNames(db, [namespaceId])).values();
    const flags = { "repair-count": error.cause.repairCount?.toString(), "dry-run": true };
    const command = commandText({ name: "runs retry", operands: [runId], flags }, namespace);
    const advice = `A redrive takes no decisions, so retry the run with an answer for each of these steps. Start with the dry run, which explains them: ${command}`;
    const message = undecidedText(error.cause.steps, advice);
    throw new AppError(error.code, message, error.details, { cause: error.cause });
  }
}

/** The operations on approval steps. */
import { cutText } from "../domain/cut-text.ts";
import { hashText } from "../domain/hash-text.ts";
import { REASON_CHARACTERS_MAX } from "../domain/limits.ts";
import type { Scope } from "../domain/scope.ts";
import { approvalSignal, openApproval, type Approval } from "../domain/workflow/approval-link.ts";
import { isLinkVoid, StepStates } from "../domain/workflow/run-state.ts";
import { stepNumber } from "../domain/workflow/view-steps.ts";
import { AppError } from "../errors.ts";
import * as change from "../operations/change-runs.ts";
import type { Effects } from "../operations/effects.ts";
import { lockWaitingItem } from "../operations/hand-signals.ts";
import type { RunParts } from "../operations/run-parts.ts";
import type { Database } from "../store/db.ts";
import { linkKey } from "../store/link-key.ts";
import { withConflictRetry, withRetry } from "../store/retry.ts";
import { runRead, type RunRow } from "../store/run.ts";
import * as runs from "../store/run-read.ts";
import type { WorkflowOperations } from "./workflow-operations.ts";

/** What an approval link asks. */
export interface ApprovalView {
  readonly workflow: string;
  readonly step: string;
  /** False when it was decided, or does not wait yet. */
  readonly isWaiting: boolean;
}

export interface ApprovalOperations {
  /** @param token of an approval link, which is all that it takes. @throws AppError approval_link_invalid */
  approvalGet(token: string): Promise<ApprovalView>;
  /** Lets the step succeed, or fail with the comment. @throws AppError approval_link_invalid, approval_not_waiting */
  approvalDecide(
    token: string,
    decision: { readonly isApproved: boolean; readonly comment: string },
  ): Promise<void>;
  /** The link by which people decide about an approval step. @throws AppError run_not_found, step_not_found */
  runApprovalLink(runId: string, step: string): Promise<{ readonly url: string }>;
}

interface ApprovalParts {
  readonly db: Database;
  readonly runs: RunParts;
  readonly announce: (effects: Effects) => void;
  readonly workflows: Pick<WorkflowOperations, "runGet">;
}

export function approvalOperations(
  { namespaceId }: Scope,
  parts: ApprovalParts,
): ApprovalOperations {
  const { db, workflows } = parts;
  const approvalOf = async (
    token: string,
  ): Promise<Approval & { readonly row: RunRow; readonly isWaiting: boolean }> => {
    const approval = openApproval(await withRetry(db, () => linkKey(db)), token);
    const row =
      approval === undefined || approval.expiresMs < Date.now()
        ? undefined
        : await withRetry(db, () => runRead(db, approval.runId));
    if (approval === undefined || row === undefined) {
      throw new AppError(
        "approval_link_invalid",
        "This approval link is invalid or has expired, or its run has finished. Request a new one.",
      );
    }
    if (row.state.signalIds?.includes(hashText(token)) === true) {
      throw new AppError(
        "approval_link_invalid",
        "This approval link has already been used. Request a new one to decide again.",
      );
    }
    const { step } = approval;
    const programs = await parts.runs.programs.read(db, [row.program_id]);
    const program = programs.get(row.program_id);
    const number = program && stepNumber(program, step);
    if (isLinkVoid(row.state, number ?? 0, approval.executions)) {
      const message = "This approval link is for an earlier request. Request a new one.";
      throw new AppError("approval_link_invalid", message);
    }
    const states = new StepStates(row.state.steps ?? "");
    return {
      ...approval,
      row,
      isWaiting: number !== undefined && states.get(number) === "running",
    };
  };
  return {
    approvalGet: async (token) => {
      const { row, step, isWaiting } = await approvalOf(token);
      return { workflow: row.workflow, step, isWaiting };
    },
    approvalDecide: async (token, { isApproved, comment }) => {
      const { row, step, isWaiting, executions } = await approvalOf(token);
      if (!isWaiting) {
        throw new AppError("approval_not_waiting", `Step ${step} is not awaiting approval.`);
      }
      // One use: of two decisions by one link the first counts.
      const happening = {
        kind: "signalled",
        signal: approvalSignal(step),
        payload: { isApproved, comment: cutText(comment, REASON_CHARACTERS_MAX) },
        id: hashText(token),
        executions,
      } as const;
      parts.announce(
        await withConflictRetry(db, () =>
          change.changeRun(db, parts.runs, row.namespace_id, row.id, happening),
        ),
      );
    },
    runApprovalLink: async (runId, step) => {
      const { steps } = await workflows.runGet(runId);
      const item = await withConflictRetry(db, () =>
        db.transaction((tx) => lockWaitingItem(tx, runId, approvalSignal(step))),
      );
      const number = steps.findIndex(({ name, kind }) => name === step && kind === "approval");
      if (item === undefined) change.requireStep(number, step);
      const row = item ?? (await withRetry(db, () => runs.runFull(db, namespaceId, runId)));
      const approval = { runId: row?.id ?? runId, step, executions: row?.state.executions ?? 0 };
      return { url: parts.runs.approvalUrl(approval, Date.now()) };
    },
  };
}

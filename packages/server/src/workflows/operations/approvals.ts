/** The operations on approval steps. */
import { operation } from "../../base/operation.ts";
import { cutText } from "../../domain/cut-text.ts";
import { hashText } from "../../domain/hash-text.ts";
import { REASON_CHARACTERS_MAX } from "../../domain/limits.ts";
import {
  approvalSignal,
  openApproval,
  type Approval,
} from "../../domain/workflow/approval-link.ts";
import { isLinkVoid, StepStates } from "../../domain/workflow/run-state.ts";
import { stepNumber } from "../../domain/workflow/view-steps.ts";
import { AppError } from "../../errors.ts";
import * as change from "../../operations/change-runs.ts";
import { lockWaitingItem } from "../../operations/hand-signals.ts";
import { linkKey } from "../../store/link-key.ts";
import { withConflictRetry, withRetry } from "../../store/retry.ts";
import * as runs from "../../store/run-read.ts";
import { runRead, type RunRow } from "../../store/run.ts";
import { CHANGES_RUN, type WorkflowContext } from "./context.ts";
import { runGet } from "./run-reads.ts";

/** What an approval link asks. */
export interface ApprovalView {
  readonly workflow: string;
  readonly step: string;
  /** False when it was decided, or does not wait yet. */
  readonly isWaiting: boolean;
}

/** The first argument is the token of a link: the only credential that these need, and no object for the audit log. */
const BY_LINK = {
  permission: "none",
  namespace: "none",
  tasks: "refused",
  object: "none",
  payloads: "none",
} as const;

export const APPROVALS = {
  /** @throws AppError approval_link_invalid */
  approvalGet: operation({
    ...BY_LINK,
    run: async (context: WorkflowContext, token: string): Promise<ApprovalView> => {
      const { row, step, isWaiting } = await approvalOf(context, token);
      return { workflow: row.workflow, step, isWaiting };
    },
  }),
  /** Lets the step succeed, or fail with the comment. @throws AppError approval_link_invalid, approval_not_waiting */
  approvalDecide: operation({
    ...BY_LINK,
    isChange: true,
    run: async (
      context: WorkflowContext,
      token: string,
      { isApproved, comment }: { readonly isApproved: boolean; readonly comment: string },
    ) => {
      const { db } = context;
      const { row, step, isWaiting, executions } = await approvalOf(context, token);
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
      context.announce(
        await withConflictRetry(db, () =>
          change.changeRun(db, context.runs, row.namespace_id, row.id, happening),
        ),
      );
    },
  }),
  /** The link by which people decide about an approval step. @throws AppError run_not_found, step_not_found */
  runApprovalLink: operation({
    ...CHANGES_RUN,
    run: async (context: WorkflowContext, runId: string, step: string) => {
      const { db, namespaceId } = context;
      const { steps } = await runGet(context, runId);
      const item = await withConflictRetry(db, () =>
        db.transaction((tx) => lockWaitingItem(tx, runId, approvalSignal(step))),
      );
      const number = steps.findIndex(({ name, kind }) => name === step && kind === "approval");
      if (item === undefined) change.requireStep(number, step);
      const row = item ?? (await withRetry(db, () => runs.runFull(db, namespaceId, runId)));
      const approval = { runId: row?.id ?? runId, step, executions: row?.state.executions ?? 0 };
      return { url: context.runs.approvalUrl(approval, Date.now()) };
    },
  }),
};

async function approvalOf(
  context: WorkflowContext,
  token: string,
): Promise<Approval & { readonly row: RunRow; readonly isWaiting: boolean }> {
  const { db } = context;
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
  const programs = await context.runs.programs.read(db, [row.program_id]);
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
}

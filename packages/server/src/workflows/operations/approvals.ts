/** The operations on approval steps. */
import { operation } from "../../base/operation.ts";
import { withConflictRetry, withRetry } from "../../db/retry.ts";
import { decisionText } from "../domain/approvers.ts";
import { approvalLink, decideApproval, findApproval } from "../transactions/decide-approval.ts";
import { CHANGES_RUN, type WorkflowContext } from "./context.ts";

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
    run: async ({ db, runs }: WorkflowContext, token: string) =>
      (await withRetry(db, () => findApproval(db, runs, token))).view,
  }),
  /**
   * Lets the step succeed, or fail with the comment. If it has approvers, the caller must be one of them.
   *
   * @throws AppError approval_link_invalid, approval_not_waiting, permission_denied
   */
  approvalDecide: operation({
    ...BY_LINK,
    isChange: true,
    audited: ({ namespace, runId, step, isApproved }) =>
      typeof namespace === "string"
        ? { namespace, object: decisionText(String(runId), String(step), { isApproved }) }
        : {},
    run: async (
      { db, runs, caller, announce }: WorkflowContext,
      token: string,
      decision: { readonly isApproved: boolean; readonly comment: string },
    ) => {
      const { decided, effects } = await withConflictRetry(db, () =>
        decideApproval(db, runs, token, { ...decision, by: caller }),
      );
      announce(effects);
      return decided;
    },
  }),
  /** The link by which people decide about an approval step. @throws AppError run_not_found, step_not_found */
  runApprovalLink: operation({
    ...CHANGES_RUN,
    run: async ({ db, runs, namespaceId }: WorkflowContext, runId: string, step: string) => ({
      url: await withRetry(db, () => approvalLink(db, runs, namespaceId, { runId, step })),
    }),
  }),
};

/** Operations that list waiting approvals, make an approval link, and show or decide the approval of a link. */
import { COUNT_MAX, LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX } from "../../../base/limits.ts";
import { IN_NAMESPACE, operation } from "../../../base/operation.ts";
import { checkLimit, page, positionOf, type PageOptions } from "../../../base/pages.ts";
import { isPermitted } from "../../../base/scope.ts";
import type { Db } from "../../../db/db.ts";
import { read } from "../../../db/read.ts";
import { withConflictRetry, withRetry } from "../../../db/retry.ts";
import type { ApprovalListView } from "../domain/approval-view.ts";
import { decisionText, isApprover } from "../domain/approvers.ts";
import { approvalOf } from "../../definitions/domain/program.ts";
import {
  approvalAddresses,
  approvalPrograms,
  approvalRead,
  type ApprovalAddress,
} from "../store/waiting-approval.ts";
import {
  approvalLink,
  decideApproval,
  findApproval,
} from "../../decisions/transactions/decide-approval.ts";
import { deciderOf } from "../../decisions/transactions/deciders/choose-decider.ts";
import { CHANGES_RUN, REQUEST_PAYLOADS, type WorkflowContext } from "../../context.ts";

/**
 * The policy of operations whose first argument is the token of a link. The token is their credential, so they need no permission, and
 * the token must not become the object in the audit log.
 */
const BY_LINK = {
  permission: "none",
  namespace: "none",
  tasks: "refused",
  object: "none",
  payloads: "none",
} as const;

export const APPROVALS = {
  /** The approvals that wait for a decision. */
  approvalList: operation({
    ...IN_NAMESPACE,
    permission: "runs:read",
    object: "none",
    payloads: { items: REQUEST_PAYLOADS },
    run: async (
      context: WorkflowContext,
      { limit = LIST_LIMIT_DEFAULT, cursor }: PageOptions,
    ): Promise<ApprovalListView> => {
      checkLimit(limit, LIST_LIMIT_MAX);
      const [id, step] = positionOf("approvals", cursor)?.split(" ") ?? [];
      const after = id === undefined ? undefined : { id, step: Number(step) };
      return read(context.reads, () => waitingApprovals(context, after, limit));
    },
  }),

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

/**
 * One page of the waiting approvals of a namespace, read from the states of live runs. The count stops at `COUNT_MAX` (10,000), which then
 * means "at least". The pages go on beyond that. The risk list (runs/operations/run-risks.ts) calls this too.
 */
export async function waitingApprovals(
  {
    reads,
    runs,
    namespaceId,
    caller,
  }: Pick<WorkflowContext, "runs" | "namespaceId" | "caller"> & { readonly reads: Db },
  after: ApprovalAddress | undefined,
  limit: number,
): Promise<ApprovalListView> {
  const programs = await runs.programs.read(reads, await approvalPrograms(reads, namespaceId));
  const steps = [...programs].flatMap(([programId, program]) =>
    program.steps.flatMap((one, step) => (approvalOf(one) ? { programId, step } : [])),
  );
  // The count includes earlier pages, so this query starts from the beginning and stops at `COUNT_MAX`. It also serves as the first page.
  const all = await approvalAddresses(reads, namespaceId, steps, {
    after: undefined,
    limit: COUNT_MAX,
  });
  const addresses = after
    ? await approvalAddresses(reads, namespaceId, steps, { after, limit: limit + 1 })
    : all;
  const { items, nextCursor } = page(
    "approvals",
    addresses,
    limit,
    ({ id, step }) => `${id} ${step}`,
  );
  const waiting = (await approvalRead(reads, items)).flatMap((row) => {
    // `programs` has only graphs with an approval step. For a function it gives undefined, and the decider uses the run's state.
    const program = programs.get(row.program_id);
    const asked = deciderOf(row.state, program).askedAt(row, program);
    // The approval may have been decided since its address was read.
    if (asked === undefined) return [];
    return {
      ...{ runId: row.id, workflow: row.workflow, ...asked },
      correlationId: row.correlation_id ?? undefined,
      // This only lets a client offer the decision to the right people. The decision itself is checked again.
      mayDecide: isPermitted(caller, "runs:change") && isApprover(asked.approvers, caller),
    };
  });
  return { items: waiting, count: all.length, nextCursor };
}

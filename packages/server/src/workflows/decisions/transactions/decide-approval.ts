/**
 * Makes approval links, shows what a link asks, and approves or rejects by a link. The decision reaches the run as a signal. It serves the
 * approvals of graphs and of durable functions. A decision without a link is sent with `runSignal`, and does not pass through here.
 *
 * A link is for one request. It names the run's generation and its count of step executions, so that an old link cannot approve a request
 * that the step makes later, such as the next iteration of a loop.
 */
import { AppError } from "../../../base/errors.ts";
import { hashText } from "../../../base/hash-text.ts";
import { isUuid } from "../../../base/job-id.ts";
import type { Caller } from "../../../base/scope.ts";
import type { Database, Db } from "../../../db/db.ts";
import { namespaceNames } from "../../../engine/jobs/store/namespace.ts";
import type { Effects } from "../../../engine/jobs/transactions/effects.ts";
import type { Approval } from "../../approvals/domain/approval-link.ts";
import { readDecision } from "../../approvals/domain/approvers.ts";
import type { ApprovalDecision } from "../../runs/domain/decision.ts";
import type { ApprovalView } from "../../runs/domain/run-view.ts";
import { runFull } from "../../runs/store/run-read.ts";
import { runRead, type RunRow } from "../../runs/store/run.ts";
import { changeRun, runNotFound } from "./change-runs.ts";
import { deciderOf } from "./deciders/choose-decider.ts";
import { lockWaitingItem } from "./hand-signals.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { approvalSignal } from "../../definitions/domain/approval-signal.ts";

export type DecidedApproval = Pick<ApprovalView, "namespace" | "runId" | "step"> &
  Pick<ApprovalDecision, "isApproved">;

/**
 * Makes a link for an approval step. For a step inside an `each`, the link is for the item that has waited longest.
 *
 * @throws AppError run_not_found, step_not_found
 */
export async function approvalLink(
  db: Database,
  { programs, links }: RunDependencies,
  namespaceId: number,
  { runId, step }: Pick<Approval, "runId" | "step">,
): Promise<string> {
  const own = isUuid(runId) ? await runFull(db, namespaceId, runId) : undefined;
  if (own === undefined) throw runNotFound(runId);
  const row =
    (await db.transaction((tx) => lockWaitingItem(tx, runId, approvalSignal(step)))) ?? own;
  const program = await programs.get(db, row.program_id);
  const { id, generation, state } = row;
  const executions = deciderOf(state, program).linkExecutions(program, state, step);
  return links.url({ runId: id, step, generation, executions }, Date.now());
}

/** Finds the request of a link, without locking its run. @throws AppError approval_link_invalid */
export async function findApproval(
  db: Db,
  { programs, links }: RunDependencies,
  token: string,
): Promise<{ readonly view: ApprovalView; readonly link: Approval; readonly row: RunRow }> {
  const link = links.open(token);
  const row = link && link.expiresMs >= Date.now() ? await runRead(db, link.runId) : undefined;
  if (link === undefined || row === undefined) {
    throw invalidLink("is invalid or has expired, or its run has finished");
  }
  // `decideApproval` sends the hash of the token as the id of the signal, and `signalIds` has the latest such ids. The decider refuses a
  // used link too. This test makes the link's page show it as used, and gives a clearer error.
  if (row.state.signalIds?.includes(hashText(token))) throw invalidLink("has already been used");
  const program = await programs.get(db, row.program_id);
  const asked = await deciderOf(row.state, program).askedByLink(db, { row, program }, link);
  if (asked === undefined) throw invalidLink("is for an earlier request");
  const names = await namespaceNames(db, [row.namespace_id]);
  const view = {
    namespace: names.get(row.namespace_id) ?? "",
    runId: row.id,
    workflow: row.workflow,
    step: link.step,
    ...asked,
  };
  return { view, link, row };
}

/**
 * Decides by a link, which works once.
 *
 * @throws AppError approval_link_invalid; with the {@link DecidedApproval} as details: approval_not_waiting, permission_denied
 */
export async function decideApproval(
  db: Database,
  dependencies: RunDependencies,
  token: string,
  { by, ...given }: Omit<ApprovalDecision, "by"> & { readonly by: Caller },
): Promise<{ readonly decided: DecidedApproval; readonly effects: Effects }> {
  const { view, link, row } = await findApproval(db, dependencies, token);
  const { namespace, runId, step } = view;
  const decided = { namespace, runId, step, isApproved: given.isApproved };
  // The decider would refuse this too. The check only gives the caller a more specific error than `change_refused`.
  if (!view.isWaiting) {
    throw new AppError("approval_not_waiting", `Step ${step} is not awaiting approval.`, decided);
  }
  // The call names no namespace. Only the link reveals it, so the caller's access is checked here. Otherwise a caller who has an approver's
  // role, but only for other namespaces, could decide with a forwarded link.
  if (by.namespaces?.has(namespace) === false) {
    const message = `${JSON.stringify(by.name)} has no access to the namespace of this run.`;
    throw new AppError("permission_denied", message, decided);
  }
  const run = { db, dependencies, namespaceId: row.namespace_id, runId };
  // `findApproval` took no lock. With `id` and `executions`, the decider checks again under the lock that the link is unused and current.
  const effects = await changeRun(run, {
    kind: "signalled",
    signal: approvalSignal(step),
    payload: readDecision(given),
    id: hashText(token),
    executions: link.executions,
    by,
  }).catch((error: unknown) => {
    throw error instanceof AppError ? new AppError(error.code, error.message, decided) : error;
  });
  return { decided, effects };
}

function invalidLink(reason: string): AppError {
  return new AppError("approval_link_invalid", `This approval link ${reason}. Request a new one.`);
}

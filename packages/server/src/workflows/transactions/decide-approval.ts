/** What can be done with an approval link. */
import { AppError } from "../../base/errors.ts";
import { hashText } from "../../base/hash-text.ts";
import { isUuid } from "../../base/job-id.ts";
import { RUN_HISTORY_MAX } from "../../base/limits.ts";
import type { Caller } from "../../base/scope.ts";
import type { Database, Db } from "../../db/db.ts";
import { namespaceNames } from "../../engine/store/namespace.ts";
import type { Effects } from "../../engine/transactions/effects.ts";
import { APPROVAL_LINK_MS, approvalSignal, type Approval } from "../domain/approval-link.ts";
import { readDecision } from "../domain/approvers.ts";
import type { Decision } from "../domain/decision.ts";
import { graphOf } from "../domain/program-graph.ts";
import { waitingApproval } from "../domain/functions/function-state.ts";
import { approvalOf, unpackStep, type Program } from "../domain/program.ts";
import { isLinkVoid, requestOf, StepStates } from "../domain/run-state.ts";
import type { ApprovalView } from "../domain/run-view.ts";
import { stepNumber } from "../domain/view-steps.ts";
import { runFull, runHistory } from "../store/run-read.ts";
import { runRead, type RunRow } from "../store/run.ts";
import { changeRun, requireStep, runNotFound } from "./change-runs.ts";
import { lockWaitingItem } from "./hand-signals.ts";
import type { RunParts } from "./run-parts.ts";

export type DecidedApproval = Pick<ApprovalView, "namespace" | "runId" | "step"> &
  Pick<Decision, "isApproved">;

/** The link of a step, or of the item that has waited longest at it. @throws AppError run_not_found, step_not_found */
export async function approvalLink(
  db: Database,
  { programs, links }: RunParts,
  namespaceId: number,
  { runId, step }: Pick<Approval, "runId" | "step">,
): Promise<string> {
  const own = isUuid(runId) ? await runFull(db, namespaceId, runId) : undefined;
  if (own === undefined) throw runNotFound(runId);
  const row =
    (await db.transaction((tx) => lockWaitingItem(tx, runId, approvalSignal(step)))) ?? own;
  const { steps } = await programs.get(db, row.program_id);
  const { id, generation, state } = row;
  // The link of a function is for one request, which must have been made.
  // A retry can repeat the step that sends it while the decision holds. That link decides nothing.
  const isDecided = state.function?.decisions?.some(({ name }) => name === step) === true;
  const [asked] = waitingApproval(state.function, step) ?? (isDecided ? [0] : []);
  requireStep(
    asked ?? steps.findIndex((one) => one.name === step && approvalOf(one) !== undefined),
    step,
  );
  const executions = asked === undefined ? (state.executions ?? 0) : unpackStep(asked).execution;
  return links.url({ runId: id, step, generation, executions }, Date.now());
}

/** @throws AppError approval_link_invalid */
export async function findApproval(
  db: Db,
  { programs, links }: RunParts,
  token: string,
): Promise<{ readonly view: ApprovalView; readonly link: Approval; readonly row: RunRow }> {
  const link = links.open(token);
  const row = link && link.expiresMs >= Date.now() ? await runRead(db, link.runId) : undefined;
  if (link === undefined || row === undefined) {
    throw invalidLink("is invalid or has expired, or its run has finished");
  }
  if (row.state.signalIds?.includes(hashText(token))) throw invalidLink("has already been used");
  const program = await programs.get(db, row.program_id);
  const asked =
    program.isFunction === true
      ? askedByFunction(link, row)
      : await askedByGraph(db, link, row, program);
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

type Asked = Pick<ApprovalView, "approvers" | "title" | "details" | "isWaiting">;

function askedByFunction(link: Approval, { state, generation }: RunRow): Asked | undefined {
  const [step = 0, wait] = waitingApproval(state.function, link.step) ?? [];
  if (
    wait === undefined ||
    link.generation !== generation ||
    link.executions !== unpackStep(step).execution
  )
    return undefined;
  return { approvers: wait.approvers, title: wait.title, details: wait.details, isWaiting: true };
}

async function askedByGraph(
  db: Db,
  link: Approval,
  row: RunRow,
  program: Program,
): Promise<Asked | undefined> {
  const number = stepNumber(program, link.step) ?? -1;
  const step = program.steps[number];
  if (step === undefined || (await isStale(db, link, row, { program, number }))) return undefined;
  return {
    approvers: approvalOf(step)?.approvers,
    ...requestOf(row.state, number),
    isWaiting: new StepStates(row.state.steps ?? "").get(number) === "running",
  };
}

/**
 * Decides by a link, which works once.
 *
 * @throws AppError approval_link_invalid; with the {@link DecidedApproval} as details: approval_not_waiting, permission_denied
 */
export async function decideApproval(
  db: Database,
  parts: RunParts,
  token: string,
  { by, ...given }: Omit<Decision, "by"> & { readonly by: Caller },
): Promise<{ readonly decided: DecidedApproval; readonly effects: Effects }> {
  const { view, link, row } = await findApproval(db, parts, token);
  const { namespace, runId, step } = view;
  const decided = { namespace, runId, step, isApproved: given.isApproved };
  if (!view.isWaiting) {
    throw new AppError("approval_not_waiting", `Step ${step} is not awaiting approval.`, decided);
  }
  if (by.namespaces?.has(namespace) === false) {
    const message = `${JSON.stringify(by.name)} has no access to the namespace of this run.`;
    throw new AppError("permission_denied", message, decided);
  }
  const effects = await changeRun(db, parts, row.namespace_id, runId, {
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

/** Whether the step has been asked anew since the link was made. */
async function isStale(
  db: Db,
  { executions, generation, expiresMs }: Approval,
  row: RunRow,
  { program, number }: { readonly program: Program; readonly number: number },
): Promise<boolean> {
  if (isLinkVoid(row.state, number, executions)) return true;
  if (generation !== undefined) return generation !== row.generation;
  // Servers of 0.1.0 counted neither in links nor in runs. Only the time tells.
  const issuedMs = expiresMs - APPROVAL_LINK_MS;
  if (row.generation > 1 && issuedMs < row.started_ms) return true;
  const { end } = graphOf(program);
  const history = await runHistory(db, row.id, RUN_HISTORY_MAX);
  const since = history.filter(({ at }) => at.getTime() > issuedMs);
  const isReset = since
    .flatMap(({ changes }) => changes)
    .some(({ step, state, iteration = 1 }) =>
      step === number
        ? state === "pending"
        : iteration > 1 && step < number && number < (end[step] ?? 0),
    );
  return isReset || history.length === RUN_HISTORY_MAX;
}

function invalidLink(reason: string): AppError {
  return new AppError("approval_link_invalid", `This approval link ${reason}. Request a new one.`);
}

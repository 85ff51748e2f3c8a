/**
 * The operations that steer and repair one run, and the dry runs of repairs. They check the arguments, and leave the work to one
 * transaction. Those that take a run id throw AppError run_not_found. Only Conductor's API calls `runCommand` and `runTell`.
 */
import type { Fact } from "@baton/sdk/internal";

import { claimSentId } from "../../../engine/submit/transactions/sent-id.ts";
import { PLANNED_STEPS_MAX, summaryOf } from "../../repair-rules/domain/plan-view.ts";
import { reasonOf } from "../../../base/error-reason.ts";
import { AppError } from "../../../base/errors.ts";
import { isUuid, type RequestId } from "../../../base/job-id.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { parsedBytesOf } from "../../../base/json/json-outline.ts";
import { operation } from "../../../base/operation.ts";
import { refuse } from "../../../base/pages.ts";
import { withConflictRetry, withRetry } from "../../../db/retry.ts";
import { checkReason } from "../../../engine/jobs/domain/check-spec.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import { repeatingOwner } from "../../../engine/changes/operations/job-changes.ts";
import { OF_JOB } from "../../../engine/jobs/operations/job-policy.ts";
import { checkRedrive } from "../../../engine/changes/transactions/change-jobs.ts";
import type { Effects } from "../../../engine/jobs/transactions/effects.ts";
import type { RedriveChecks } from "../../../engine/jobs/transactions/job-owner.ts";
import { withRequestId } from "../../../engine/submit/transactions/request-ids.ts";
import { requireValues } from "../../../engine/jobs/dispatch/require-values.ts";
import { decisionText } from "../../approvals/domain/approvers.ts";
import type { RetryPlanView } from "../../runs/domain/run-view.ts";
import { readDecisions, type GivenDecision } from "../../repair-rules/domain/decisions.ts";
import type { RepairKind, RepairOptions, Retry } from "../../runs/domain/retry-plan.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import {
  changeRun,
  pauseRun,
  resumeRun,
  runNotFound,
  type ChangedRun,
} from "../../decisions/transactions/change-runs.ts";
import {
  EMPTY_PLAN,
  commandRuns,
  planRepair,
  repairRun,
  type DryRun,
  type RunCommand,
} from "../transactions/repair-run.ts";
import { resolveStep } from "../transactions/resolve-step.ts";
import { planRedrive } from "../transactions/redrive-step.ts";
import { planRestart, restartRun, type Restart } from "../transactions/restart-run.ts";
import { deciderOf } from "../../decisions/transactions/deciders/choose-decider.ts";
import type { LockedRun } from "../../decisions/transactions/deciders/decider.ts";
import { CHANGES_RUN, type WorkflowContext } from "../../context.ts";
import { approvedStep, signalNeeds } from "../../definitions/domain/approval-signal.ts";
import type { Started } from "../../../engine/jobs/domain/started-by.ts";
import { workLinkAdd } from "../../../engine/jobs/store/work-link.ts";

export interface Signal extends Started {
  readonly name: string;
  /** JSON text. */
  readonly payload: string;
  /** The step that waits for the signal fails with this. */
  readonly error?: JobError | undefined;
  /** A second signal with the same id is ignored. */
  readonly id?: string | undefined;
  /** Of the approval that the caller has seen. */
  readonly execution?: number | undefined;
}

/** What a caller sends back from the plan of a repair. */
export interface GivenAnswers {
  readonly decisions?: readonly GivenDecision[] | undefined;
  /** Absent: the repair applies whatever repairs came before it. */
  readonly repairCount?: number | undefined;
  /** Absent: the decisions apply to whatever questions the run has. */
  readonly questionsId?: string | undefined;
}

export interface RestartOptions extends GivenAnswers {
  /** With the latest version of its workflow; the run must have ended. */
  readonly isLatest?: boolean;
  /** Absent: its own. */
  readonly correlationId?: string | undefined;
}

/** A repair as a caller names it. */
export interface GivenRepair extends GivenAnswers {
  readonly kind: RepairKind;
  /** Of a rerun or a skip. */
  readonly step?: string | undefined;
  /** As JSON text. Of a rerun: a template in place of the step's own. Of a restart: the run's new input. */
  readonly input?: string | undefined;
}

/** Of a parsed payload. Larger ones wait for their turn as text. */
const CONCURRENT_SIGNAL_BYTES_MAX = 256 * 1024;

const RESTART_SUMMARY =
  "The run begins anew, and every step takes effect again under a new idempotency key. No compensation runs.";

export const RUN_CHANGES = {
  /** No further step starts. @throws AppError run_finished */
  runPause: operation({
    ...CHANGES_RUN,
    run: async (context: WorkflowContext, runId: string, reason: string | undefined) => {
      refuse(checkReason(reason));
      await apply(context, runId, pauseRun, { by: context.caller.name, reason });
    },
  }),
  runResume: operation({
    ...CHANGES_RUN,
    run: (context: WorkflowContext, runId: string) =>
      apply(context, runId, resumeRun, context.caller.name),
  }),
  /** Stops what runs, and then runs the steps for the end. @param isForced stops these too @throws AppError run_finished */
  runCancel: operation({
    ...CHANGES_RUN,
    object: (runId, _reason, isForced) => (isForced === true ? `${runId} (forced)` : runId),
    run: async (
      context: WorkflowContext,
      runId: string,
      reason: string | undefined,
      isForced?: boolean,
    ) => {
      refuse(checkReason(reason));
      await apply(context, runId, changeRun, {
        kind: "cancelled",
        reason,
        by: context.caller.name,
        ...(isForced === true && { isForced }),
      });
    },
  }),
  /** Tells a run something that a step waits for, now or later. @param requestId a UUID that only one call can use @throws AppError run_finished, request_id_used */
  runSignal: operation({
    ...CHANGES_RUN,
    permission: "runs:signal",
    alsoNeeds: (_context, _runId, { name }) => signalNeeds(name),
    object: (runId, signal) => signalObject(runId, signal),
    run: (
      context: WorkflowContext,
      runId: string,
      { name, payload, id: givenId, error, execution, startedBy }: Signal,
      requestId?: RequestId,
    ) => {
      const { db, namespaceId, caller: by } = context;
      const send = async (): Promise<void> => {
        await requireValues(db, context, [payload]);
        const id = givenId && (await claimSentId(context, { id: givenId, startedBy }, "a signal"));
        // The link is written before the signal. If the server crashes between them, an erasure reports a run that has got no signal. In the
        // other order, it would miss a run that has the customer's data.
        if (startedBy !== undefined && isUuid(runId))
          await withRetry(db, async () =>
            workLinkAdd(db, [{ id: runId, namespaceId, startedBy, isShared: true }]),
          );
        const signal = { signal: name, payload: readJson(payload), id, error, execution, by };
        return withRequestId(db, { namespaceId, requestId }, () =>
          apply(context, runId, changeRun, { kind: "signalled", ...signal }, requestId),
        );
      };
      // A parsed payload can need far more memory than its text. Large signals of a namespace are therefore parsed and sent one at a time,
      // so that a burst of them does not exhaust the server's memory.
      return parsedBytesOf(Buffer.from(payload)) > CONCURRENT_SIGNAL_BYTES_MAX
        ? context.addressQueues.inTurn(`signals of ${namespaceId}`, payload.length, send)
        : send();
    },
  }),
  /** Begins the run anew, whatever its state is. @param input JSON text; absent: its own */
  runRestart: operation({
    ...CHANGES_RUN,
    run: async (
      context: WorkflowContext,
      runId: string,
      input: string | undefined,
      options?: RestartOptions,
    ) => {
      return apply(context, runId, restartRun, await restartOf(context, input, options));
    },
  }),
  /** Continues failed and cancelled steps, and resets what depends on them. @throws AppError change_refused, step_not_found */
  runRetry: operation({
    ...CHANGES_RUN,
    run: async (
      context: WorkflowContext,
      runId: string,
      decisions?: readonly GivenDecision[],
      repairCount?: number,
      questionsId?: string,
    ) =>
      retryRun(context, runId, {
        ...(await retryOf(context, decisions)),
        repairCount,
        questionsId,
      }),
  }),
  /** What a retry would do now. It locks the run as a retry does, so it needs the same permission. @throws what runRetry throws, but lists undecided steps */
  runRetryPlan: operation({
    ...CHANGES_RUN,
    isChange: false,
    run: async (context: WorkflowContext, runId: string, decisions?: readonly GivenDecision[]) =>
      planOf(context, runId, await repairOf(context, { kind: "retry", decisions })),
  }),
  /** The same for a retry, a rerun, a skip or a restart. @throws what that repair throws, but lists undecided steps */
  runRepairPlan: operation({
    ...CHANGES_RUN,
    isChange: false,
    run: async (context: WorkflowContext, runId: string, given: GivenRepair) => {
      if (given.kind !== "restart") return planOf(context, runId, await repairOf(context, given));
      const restart = await restartOf(context, given.input, given);
      const plan = await dryRun(context, runId, (run) => planRestart(run, restart));
      const isOpen = plan.steps.some(({ action }) => action === "decide");
      return isOpen ? plan : { ...plan, summary: RESTART_SUMMARY };
    },
  }),
  /** What the redrive of a job would do now. The plan of a job without a run has no steps. @throws what `redrive` throws */
  redrivePlan: operation({
    ...OF_JOB,
    permission: "jobs:redrive",
    isChange: false,
    payloads: "none",
    run: async (
      context: WorkflowContext,
      jobId: string,
      checks?: RedriveChecks,
    ): Promise<RetryPlanView> => {
      const { db, runs: dependencies, namespaceId, caller } = context;
      const owner = await repeatingOwner(context, jobId);
      if (owner?.kind !== "run") {
        await withRetry(db, () => checkRedrive(db, namespaceId, jobId, caller.tasks));
        return { ...planView(EMPTY_PLAN), summary: "The job runs again." };
      }
      const run = { db, dependencies, namespaceId, runId: owner.id };
      return planView(await withRetry(db, () => planRedrive(run, { ...owner, ...checks }, caller)));
    },
  }),
  /** Compensates an unresolved step. @throws AppError step_not_found, change_refused */
  runUndo: resolution("undo"),
  /** Takes a step off the unresolved ones. @param fact what is true of its effect, for later repairs @throws AppError step_not_found, change_refused */
  runDismiss: resolution("dismiss"),
  /** Runs a step and all that follow it again. @param input a template in place of the step's own; JSON text */
  runRerun: operation({
    ...CHANGES_RUN,
    object: (runId, step) => `${runId} ${step}`,
    run: async (
      context: WorkflowContext,
      runId: string,
      step: string,
      input: string | undefined,
      decisions?: readonly GivenDecision[],
      repairCount?: number,
      questionsId?: string,
    ) => {
      const answers = { decisions, repairCount, questionsId };
      const repair = await repairOf(context, { kind: "rerun", step, input, ...answers });
      return apply(context, runId, repairRun, repair, context.caller);
    },
  }),
  /** Goes on as if a step had succeeded without an output. @throws AppError step_not_found */
  runSkip: operation({
    ...CHANGES_RUN,
    object: (runId, step) => `${runId} ${step}`,
    run: async (
      context: WorkflowContext,
      runId: string,
      step: string,
      decisions?: readonly GivenDecision[],
      repairCount?: number,
      questionsId?: string,
    ) => {
      const repair = await repairOf(context, {
        kind: "skip",
        step,
        decisions,
        repairCount,
        questionsId,
      });
      return apply(context, runId, repairRun, repair, context.caller);
    },
  }),
  /** Gives a command to the interpreter of a run, which goes on if it has ended. @param above commands for its ancestors, applied first in the same transaction @throws AppError change_refused */
  runCommand: operation({
    ...CHANGES_RUN,
    object: (runId, command) => commandObject(runId, command),
    run: (
      context: WorkflowContext,
      runId: string,
      command: object,
      above: readonly RunCommand[] = [],
    ) => apply(context, runId, commandRuns, [...above, { runId, command }], context.caller),
  }),
  /** Tells the interpreter of a live run of something from outside, as a signal does. @throws AppError run_finished, change_refused */
  runTell: operation({
    ...CHANGES_RUN,
    permission: "runs:signal",
    object: (runId, command) => commandObject(runId, command),
    run: (context: WorkflowContext, runId: string, command: object) =>
      apply(context, runId, changeRun, { kind: "commanded", command }),
  }),
};

/** @throws AppError invalid_argument, value_not_found */
export async function retryOf(
  context: WorkflowContext,
  given: readonly GivenDecision[] | undefined,
): Promise<Retry> {
  return { kind: "retried", ...(await optionsOf(context, given)) };
}

/** @throws AppError invalid_argument, value_not_found */
async function repairOf(
  context: WorkflowContext,
  { kind, step = "", input, decisions, repairCount, questionsId }: GivenRepair,
): Promise<(locked: LockedRun) => Repair> {
  const options = { ...(await optionsOf(context, decisions)), repairCount, questionsId };
  if (kind === "retry") return () => ({ kind: "retried", ...options });
  await requireValues(context.db, context, [input ?? ""]);
  return ({ row, program }) => {
    const named = { ...options, ...deciderOf(row.state, program).placeOf(program, step) };
    if (kind === "skip") return { kind: "skipped", ...named };
    return { kind: "rerun", ...named, input: input === undefined ? undefined : readJson(input) };
  };
}

/** @throws AppError invalid_argument, value_not_found */
async function restartOf(
  context: WorkflowContext,
  input: string | undefined,
  { decisions, ...options }: RestartOptions = {},
): Promise<Restart> {
  await requireValues(context.db, context, [input ?? ""]);
  return { ...options, ...(await optionsOf(context, decisions)), input, by: context.caller };
}

async function optionsOf(
  context: WorkflowContext,
  given: readonly GivenDecision[] | undefined,
): Promise<RepairOptions> {
  if (given === undefined || given.length === 0) return {};
  const decisions = readDecisions(given);
  await requireValues(
    context.db,
    context,
    decisions.map(({ result = "" }) => result),
  );
  return { decisions };
}

export function retryRun(context: WorkflowContext, runId: string, retry: Retry): Promise<void> {
  return apply(context, runId, repairRun, () => retry, context.caller);
}

export function planOf(
  context: WorkflowContext,
  runId: string,
  repair: (locked: LockedRun) => Repair,
): Promise<RetryPlanView> {
  return dryRun(context, runId, (run) => planRepair(run, repair, context.caller));
}

async function dryRun(
  { db, runs: dependencies, namespaceId }: WorkflowContext,
  runId: string,
  plan: (run: ChangedRun) => Promise<DryRun>,
): Promise<RetryPlanView> {
  if (!isUuid(runId)) throw runNotFound(runId);
  return planView(await withRetry(db, () => plan({ db, dependencies, namespaceId, runId })));
}

function planView(plan: DryRun): RetryPlanView {
  const { steps, questions, questionCount, questionsId, isKnown, warnings, repairCount } = plan;
  const late = questions.flatMap(({ step, danger }) => (danger === "reaction" ? step : []));
  return {
    ...{ steps: steps.slice(0, PLANNED_STEPS_MAX), stepCount: steps.length },
    ...{ questions: [...questions], questionCount, questionsId },
    summary: isKnown ? summaryOf(steps, new Set(late)) : "The run goes on by Conductor's rules.",
    ...{ isKnown, warnings: [...warnings], repairCount },
  };
}

function resolution(action: "undo" | "dismiss") {
  return operation({
    ...CHANGES_RUN,
    object: (runId, step, fact) => [runId, step, fact ?? []].flat().join(" "),
    run: (context: WorkflowContext, runId: string, name: string, fact?: Fact) =>
      apply(context, runId, resolveStep, { kind: "resolved", name, action }, context.caller, {
        fact,
      }),
  });
}

/** The audit object of a command: its run, its kind and its task. The other members can be payloads. */
function commandObject(runId: string, command: object): string {
  const parts = ["kind", "reference", "taskId", "status"].map((name): unknown =>
    Reflect.get(command, name),
  );
  return [runId, ...parts].filter((part) => typeof part === "string").join(" ");
}

/** The audit object of a signal: its run, and its name or what it decides about an approval. */
function signalObject(runId: string, signal: Signal): string {
  try {
    const step = approvedStep(signal.name);
    if (step === undefined) return `${runId} ${signal.name}`;
    return decisionText(runId, step, signal.error === undefined && readJson(signal.payload));
  } catch {
    // The call is refused for the same fault.
    return runId;
  }
}

/** Runs a transaction about one run, and announces its effects. */
export async function apply<Given extends readonly unknown[]>(
  { db, runs: dependencies, namespaceId, announce }: WorkflowContext,
  runId: string,
  change: (run: ChangedRun, ...given: Given) => Promise<Effects>,
  ...given: NoInfer<Given>
): Promise<void> {
  if (!isUuid(runId)) throw runNotFound(runId);
  announce(
    await withConflictRetry(db, () => change({ db, dependencies, namespaceId, runId }, ...given)),
  );
}

/** The text for the refusal of one run. It rethrows `unavailable`, which is not that run's fault and must fail the whole call. */
export function refusalText(error: unknown): string {
  if (error instanceof AppError && error.code === "unavailable") throw error;
  return reasonOf(error);
}

/** The part of the client that is about approvals, histories, unresolved steps, and changes of many runs. */
import { checkOptionNames } from "../base/option-names.ts";
import { toView, type View } from "../base/view.ts";
import type * as wire from "../gen/baton/v1/workflow.ts";
import { refuseEmpty } from "../jobs/filter.ts";
import { pagesOf } from "../transport/pages.ts";
import type { Calls } from "../transport/services.ts";
import { toWireRunFilter, type RunFilter } from "./run-filter.ts";
import { toStepDetails } from "./workflow-message.ts";
import type { StepDetails } from "./workflow-views.ts";

export interface WaitingApproval extends View<wire.WaitingApproval> {}
export interface RunHistory extends View<wire.RunHistory> {}
export interface RunChange extends View<wire.RunChange> {}
export interface RunCounts extends View<wire.RunCounts> {}
export interface RetryPlan extends View<wire.RetryPlan> {}
export interface PlannedStep extends View<wire.PlannedStep> {}

export interface RunTriage {
  /** How many runs match, by state, activity and workflow. */
  count(filter?: RunFilter): Promise<RunCounts>;
  /** The approvals that wait for a decision, those of the oldest runs first. */
  approvals(): AsyncIterable<WaitingApproval>;
  /** Who paused, repaired and approved a run, and which steps failed. @throws BatonError run_not_found */
  history(id: string): Promise<RunHistory>;
  /** One step with its attempts and its whole output. @throws BatonError run_not_found, step_not_found */
  step<Output = unknown>(id: string, step: string): Promise<StepDetails<Output>>;
  /** What `retry` would run now, and under which idempotency keys. It changes nothing. @throws what `retry` would throw */
  planRetry(id: string): Promise<RetryPlan>;
  /**
   * Starts the compensation of an unresolved step. A run that has ended runs until that is done, so `wait` gives the result.
   *
   * @throws BatonError run_not_found, step_not_found, change_refused
   */
  undo(id: string, step: string): Promise<void>;
  /** Takes a step off the unresolved ones, and leaves its effect as it is. @throws BatonError run_not_found, step_not_found, change_refused */
  dismiss(id: string, step: string): Promise<void>;
  /**
   * Changes all runs that match, newest first. A run that refuses has a `refusal`, and does not stop the others.
   * Without `states`, a retry applies to failed runs.
   */
  changeMany(
    kind: "retry" | "cancel" | "pause" | "resume",
    filter: RunFilter,
    options?: { readonly reason?: string | undefined; readonly isDryRun?: boolean | undefined },
  ): Promise<readonly RunChange[]>;
}

export function makeRunTriage({
  services: { runs, parseJson },
  ask,
  once,
}: Pick<Calls, "services" | "ask" | "once">): RunTriage {
  return {
    count: async (filter = {}) => toView(await ask(runs.count, { filter: strictFilter(filter) })),
    approvals: async function* () {
      const pages = pagesOf((cursor) => ask(runs.listApprovals, { cursor }));
      for await (const page of pages) yield* page.items.map((approval) => toView(approval));
    },
    history: async (runId) => toView(await ask(runs.getHistory, { runId })),
    step: async (runId, step) => toStepDetails(await ask(runs.getStep, { runId, step }), parseJson),
    planRetry: async (runId) => toView(await ask(runs.planRetry, { runId })),
    undo: async (runId, step) => void (await once(runs.undo, { runId, step })),
    dismiss: async (runId, step) => void (await once(runs.dismiss, { runId, step })),
    changeMany: async (kind, given, options = {}) => {
      checkOptionNames(options, ["reason", "isDryRun"]);
      const { reason = "", isDryRun = false } = options;
      const request = { kind, filter: strictFilter(given), reason, isDryRun, limit: undefined };
      const changes: RunChange[] = [];
      const pages = pagesOf((cursor) => once(runs.changeMany, { ...request, cursor }));
      for await (const page of pages) changes.push(...page.items.map((change) => toView(change)));
      return changes;
    },
  };
}

/** Refuses misspelt and empty conditions, as filters of jobs do: they would match more runs than were meant. */
function strictFilter(filter: RunFilter): wire.RunFilter {
  const message = toWireRunFilter(filter);
  checkOptionNames(
    filter,
    Object.keys(message).filter((name) => name !== "runIds"),
  );
  refuseEmpty(filter);
  return message;
}

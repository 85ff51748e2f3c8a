/** The part of the client that is about approvals, histories, unresolved steps, and changes of many runs. */
import { BatonError, refuse } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
import { checkOptionNames } from "../base/option-names.ts";
import { shown } from "../base/shown.ts";
import { toView, type View } from "../base/view.ts";
import type * as wire from "../gen/baton/v1/workflow.ts";
import { refuseEmpty, refuseUnset, requireCondition, type ChangeFilter } from "../jobs/filter.ts";
import { checkInt32 } from "../transport/check-message.ts";
import { pagesOf } from "../transport/pages.ts";
import type { Calls } from "../transport/services.ts";
import { toWireRunFilter, type RunFilter } from "./run-filter.ts";
import { factOf, toWireAnswers, type DismissOptions, type RetryOptions } from "./step-decisions.ts";
import { toStepDetails } from "./workflow-message.ts";
import type { GetRunOptions, StepDetails } from "./workflow-views.ts";

export interface WaitingApproval extends View<wire.WaitingApproval> {}
export interface RunHistory extends View<wire.RunHistory> {}
export interface RunChange extends View<wire.RunChange> {}
export interface RunCounts extends View<wire.RunCounts> {}
export interface RetryPlan extends View<wire.RetryPlan> {}
export interface PlannedStep extends View<wire.PlannedStep> {}
export interface RepairQuestion extends View<wire.RepairQuestion> {}
export interface QuestionGroup extends View<wire.QuestionGroup> {}

export interface ListedStep extends View<wire.ListedStep> {}
export interface Dismissal extends View<wire.Dismissal> {}

export interface UnresolvedFilter extends RunFilter {
  /** The name of the step. */
  readonly step?: string | undefined;
  readonly reason?: "in_doubt" | "compensation_failed" | "not_compensated" | "not_run" | undefined;
}

/** The most steps that a server dismisses in one call. */
const DISMISSED_MAX = 100;
/** The most run ids that a group of questions lists. A server applies the same limit to each page. */
const GROUP_RUN_IDS_MAX = 5;

type ChangeOptions = NonNullable<Parameters<RunTriage["changeMany"]>[2]>;

export interface MoveOptions {
  /** A code version that a connected worker has. */
  readonly to: string;
  /** Only checks whether the code fits, and moves no run. */
  readonly isDryRun?: boolean | undefined;
}

export interface RunTriage {
  /** How many runs match, by state, activity and workflow. */
  count(filter?: RunFilter): Promise<RunCounts>;
  /** The approvals that wait for a decision, those of the oldest runs first. */
  approvals(): AsyncIterable<WaitingApproval>;
  /** Who paused, repaired and approved a run, and which steps failed. @throws BatonError run_not_found */
  history(id: string): Promise<RunHistory>;
  /** One step with its attempts and its whole output. @throws BatonError run_not_found, step_not_found */
  step<Output = unknown>(
    id: string,
    step: string,
    options?: Pick<GetRunOptions, "generation">,
  ): Promise<StepDetails<Output>>;
  /** What `retry` would run now, and under which idempotency keys. It changes nothing. Steps with the action `decide` need decisions. @throws the other errors of `retry` */
  planRetry(id: string, options?: RetryOptions): Promise<RetryPlan>;
  /** The same for `rerun`. The input of a step does not change the plan. */
  planRerun(id: string, step: string, options?: RetryOptions): Promise<RetryPlan>;
  /** The same for `skip`. */
  planSkip(id: string, step: string, options?: RetryOptions): Promise<RetryPlan>;
  /** The same for `restart`. */
  planRestart(id: string, input?: unknown, options?: RetryOptions): Promise<RetryPlan>;
  /**
   * Starts the compensation of an unresolved step. A run that has ended runs until that is done, so `wait` gives the result.
   *
   * @throws BatonError run_not_found, step_not_found, change_refused
   */
  undo(id: string, step: string): Promise<void>;
  /**
   * Marks an unresolved step as dealt with, and leaves its effect as it is.
   * @throws BatonError run_not_found, step_not_found, change_refused
   */
  dismiss(id: string, step: string, options?: DismissOptions): Promise<void>;
  /** The unresolved steps of the runs that match, those of the newest runs first. */
  unresolved(filter?: UnresolvedFilter): AsyncIterable<ListedStep>;
  /** Dismisses steps that `unresolved` has listed. A step that has changed since gets a `refusal`, and does not stop the others. */
  dismissMany(
    steps: readonly ListedStep[],
    options?: DismissOptions,
  ): Promise<readonly Dismissal[]>;
  /**
   * Changes all runs that match, newest first. A run that refuses has a `refusal`, and does not stop the others.
   * Without `states`, a retry applies to failed runs.
   */
  changeMany(
    kind: "retry" | "cancel" | "pause" | "resume" | "delete",
    filter: ChangeFilter<RunFilter>,
    options?: {
      /** For a retry. Without `questionsId`, the decisions must answer all questions of exactly one group of the matching runs. */
      readonly decisions?: RetryOptions["decisions"];
      /** For a retry: selects one group from `planRetryMany`. Runs outside of that group are not retried, and each gets a `refusal`. */
      readonly questionsId?: string | undefined;
      readonly reason?: string | undefined;
      readonly isDryRun?: boolean | undefined;
    },
  ): Promise<readonly RunChange[]>;
  /** The dry run of `changeMany("retry")`. It also groups the runs by their questions, because decisions apply to one group at a time. */
  planRetryMany(
    filter: ChangeFilter<RunFilter>,
    options?: Pick<RetryOptions, "decisions" | "questionsId">,
  ): Promise<{ readonly items: readonly RunChange[]; readonly groups: readonly QuestionGroup[] }>;
  /** Pins a run to another code version, if that fits its history. @throws BatonError run_not_found, change_refused */
  move(id: string, options: MoveOptions): Promise<void>;
  /**
   * Moves each matching run whose history fits the new code. A run that is not moved gets a `refusal`, and does not stop the others.
   *
   * @param filter must have `workflow` and `pinnedVersion`
   */
  moveMany(filter: RunFilter, options: MoveOptions): Promise<readonly RunChange[]>;
}

export function makeRunTriage({
  services,
  ask,
  once,
}: Pick<Calls, "services" | "ask" | "once">): RunTriage {
  const { runs, parseJson } = services;
  const moveAll = (filter: wire.RunFilter, options: MoveOptions): Promise<readonly RunChange[]> => {
    checkOptionNames(options, ["to", "isDryRun"]);
    const { to, isDryRun = false } = options;
    if (typeof to !== "string") refuse(`to must be a code version, got ${shown(to)}`);
    return allPages((cursor) => once(runs.moveMany, { filter, to, isDryRun, cursor })).then(
      changesOf,
    );
  };
  const plan = async (
    repair: Pick<wire.PlanRepairRequest, "runId" | "kind" | "step">,
    options: RetryOptions | undefined,
    input?: unknown,
  ): Promise<RetryPlan> => {
    const text = input === undefined ? "" : jsonText("input", input);
    const request = { ...repair, input: text, ...(await toWireAnswers(services, options)) };
    return toView(await services.values.sendOne(request, (sealed) => ask(runs.planRepair, sealed)));
  };
  const changeAll = async (
    kind: string,
    { all, ...conditions }: ChangeFilter<RunFilter>,
    options: ChangeOptions,
  ): Promise<readonly wire.RunChanges[]> => {
    checkOptionNames(options, ["reason", "isDryRun", "decisions", "questionsId"]);
    const { reason = "", isDryRun = false, ...answers } = options;
    const filter = { ...strictFilter(conditions), all: all === true };
    refuseUnset(conditions);
    if (all !== true && !isDryRun) requireCondition(conditions, `${kind} every run`);
    const { decisions, questionsId } = await toWireAnswers(services, answers);
    const request = { kind, filter, reason, isDryRun, decisions, questionsId };
    return allPages((cursor) => once(runs.changeMany, { ...request, cursor }));
  };
  return {
    count: async (filter = {}) => toView(await ask(runs.count, { filter: strictFilter(filter) })),
    approvals: async function* () {
      const pages = pagesOf((cursor) => ask(runs.listApprovals, { cursor }));
      for await (const page of pages) yield* page.items.map((approval) => toView(approval));
    },
    history: async (runId) => toView(await ask(runs.getHistory, { runId })),
    step: async (runId, step, options) => {
      const generation = options?.generation;
      checkInt32("generation", generation ?? 1);
      return toStepDetails(await ask(runs.getStep, { runId, step, generation }), parseJson);
    },
    planRetry: (runId, options) => plan({ runId, kind: "retry", step: "" }, options),
    planRerun: (runId, step, options) => plan({ runId, kind: "rerun", step }, options),
    planSkip: (runId, step, options) => plan({ runId, kind: "skip", step }, options),
    planRestart: (runId, input, options) =>
      plan({ runId, kind: "restart", step: "" }, options, input),
    undo: async (runId, step) => void (await once(runs.undo, { runId, step })),
    dismiss: async (runId, step, options) =>
      void (await once(runs.dismiss, { runId, step, answer: factOf(options) })),
    unresolved: async function* ({ step, reason, ...filter } = {}) {
      const request = { filter: strictFilter(filter), step, reason };
      const pages = pagesOf((cursor) => ask(runs.listUnresolved, { ...request, cursor }));
      for await (const page of pages) yield* page.items.map((one) => toView(one));
    },
    dismissMany: async (steps, options) => {
      const answer = factOf(options);
      if (!Array.isArray(steps) || !steps.every(isListedStep))
        refuse(`steps must be a list of what runs.unresolved() returns, got ${shown(steps)}`);
      const dismissals: Dismissal[] = [];
      // The batches are sent in reverse order, because dismissing a step can rename the later steps of its run.
      for (let end = steps.length; end > 0; end -= DISMISSED_MAX) {
        const some = steps.slice(Math.max(0, end - DISMISSED_MAX), end);
        const { items } = await once(runs.dismissMany, { steps: some, answer });
        dismissals.unshift(...items.map((one) => toView(one)));
      }
      return dismissals;
    },
    changeMany: async (kind, filter, options = {}) =>
      changesOf(await changeAll(kind, filter, options)),
    planRetryMany: async (filter, options = {}) => {
      checkOptionNames(options, ["decisions", "questionsId"]);
      const pages = await changeAll("retry", filter, { ...options, isDryRun: true });
      return { items: changesOf(pages), groups: groupsOf(pages) };
    },
    move: async (runId, options) => {
      const [move] = await moveAll({ ...toWireRunFilter({}), runIds: [runId] }, options);
      if (move === undefined)
        throw new BatonError("run_not_found", `Run ${runId} not found.`, { runId });
      if (move.refusal !== undefined)
        throw new BatonError("change_refused", move.refusal, { runId });
    },
    moveMany: async (filter, options) => {
      refuseUnset(filter);
      return moveAll(strictFilter(filter), options);
    },
  };
}

function isListedStep(given: Partial<ListedStep> | undefined): boolean {
  const { runId, workflow, step, reason } = given ?? {};
  return [runId, workflow, step, reason].every((text) => typeof text === "string");
}

async function allPages(
  pageAt: (cursor: string) => Promise<wire.RunChanges>,
): Promise<readonly wire.RunChanges[]> {
  const pages: wire.RunChanges[] = [];
  for await (const page of pagesOf(pageAt)) pages.push(page);
  return pages;
}

function changesOf(pages: readonly wire.RunChanges[]): readonly RunChange[] {
  return pages.flatMap(({ items }) => items.map((one) => toView(one)));
}

/** Merges the groups of all pages, because each page counts only its own runs. */
function groupsOf(pages: readonly wire.RunChanges[]): readonly QuestionGroup[] {
  const sums = new Map<string, wire.QuestionGroup>();
  for (const group of pages.flatMap(({ groups }) => groups)) {
    const sum = sums.get(group.questionsId) ?? { ...group, count: 0, runIds: [] };
    const runIds = [...sum.runIds, ...group.runIds].slice(0, GROUP_RUN_IDS_MAX);
    sums.set(group.questionsId, { ...sum, count: sum.count + group.count, runIds });
  }
  return [...sums.values()].map((one) => toView(one));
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

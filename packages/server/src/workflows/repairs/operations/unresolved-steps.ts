/** Operations that list and dismiss the unresolved steps of many runs. */
import type { Fact } from "@baton/sdk/internal";

import { IN_NAMESPACE, operation, resultOfItems } from "../../../base/operation.ts";
import { checkLimit, refuse, type PageOptions } from "../../../base/pages.ts";
import { read } from "../../../db/read.ts";
import type {
  DismissalsView,
  ListedStep,
  UnresolvedPageView,
} from "../../runs/domain/dismissal.ts";
import { checkNoneEmpty, type RunFilter } from "../../runs/domain/run-filter.ts";
import { unresolvedRead } from "../../runs/store/run-unresolved.ts";
import { resolveStep } from "../transactions/resolve-step.ts";
import { CHANGES_RUN, type WorkflowContext } from "../../context.ts";
import { apply, refusalText } from "./run-changes.ts";
import { CHANGED_MAX, listRuns } from "../../runs/operations/run-lists.ts";

export interface UnresolvedListOptions extends PageOptions {
  readonly filter: RunFilter;
  readonly step?: string | undefined;
  readonly reason?: ListedStep["reason"] | undefined;
}

/** Of one page. Each has up to 1,000 steps, and its whole state is read. */
const LISTED_RUNS_MAX = 20;

export const UNRESOLVED_STEPS = {
  /** The steps of one page of the runs that match. */
  unresolvedStepList: operation({
    ...IN_NAMESPACE,
    permission: "runs:read",
    object: "none",
    payloads: "none",
    run: async (
      context: WorkflowContext,
      options: UnresolvedListOptions,
    ): Promise<UnresolvedPageView> => {
      const { reads } = context;
      const { filter, step: name, reason: wanted, limit = LISTED_RUNS_MAX, cursor } = options;
      checkLimit(limit, LISTED_RUNS_MAX);
      refuse(checkNoneEmpty({ ...filter, step: name }));
      if (filter.hasUnresolved === false) return { items: [] };
      const { items: runs, nextCursor } = await listRuns(context, {
        ...{ limit, cursor },
        filter: { ...filter, hasUnresolved: true },
      });
      const ids = runs.map(({ id }) => id);
      const rows = await read(reads, () => unresolvedRead(reads, ids));
      const byRun = new Map(rows.map(({ id, state }) => [id, state.unresolved]));
      const items = runs.flatMap(({ id: runId, workflow }) =>
        (byRun.get(runId) ?? [])
          .filter(({ step, reason }) => step === (name ?? step) && reason === (wanted ?? reason))
          .map(({ step, reason, idempotencyKey }) => ({
            runId,
            workflow,
            step,
            reason,
            idempotencyKey,
          })),
      );
      return { items, nextCursor };
    },
  }),

  /** Dismisses each step that is still as it was listed. One that refuses does not stop the others. */
  runDismissMany: operation({
    ...CHANGES_RUN,
    object: (steps) => steps.map(({ runId, step }) => `${runId} ${step}`).join(", "),
    auditResult: resultOfItems,
    run: async (
      context: WorkflowContext,
      steps: readonly ListedStep[],
      fact?: Fact,
    ): Promise<DismissalsView> => {
      if (steps.length === 0 || steps.length > CHANGED_MAX)
        refuse({
          field: "steps",
          message: `steps must have 1 to ${CHANGED_MAX} items, got ${steps.length}`,
        });
      const items = [];
      // The last step is dismissed first. A run numbers its unresolved steps of one name, so a dismissal renames those after it. In the
      // listed order, they would be refused as missing or changed.
      for (const listed of steps.toReversed()) {
        const { runId, step } = listed;
        const resolved = { kind: "resolved", name: step, action: "dismiss" } as const;
        const dismissed = apply(context, runId, resolveStep, resolved, context.caller, {
          listed,
          fact,
        });
        items.push({ runId, step, refusal: await dismissed.then(() => undefined, refusalText) });
      }
      return { items: items.toReversed() };
    },
  }),
};

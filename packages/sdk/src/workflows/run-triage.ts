/** The part of the client that is about approvals, histories, and changes of many runs. */
import { checkOptionNames } from "../base/option-names.ts";
import { toView, type View } from "../base/view.ts";
import type * as wire from "../gen/baton/v1/workflow.ts";
import { refuseEmpty, toWireFilter } from "../jobs/filter.ts";
import type { Calls } from "../transport/services.ts";
import type { RunState } from "./workflow-views.ts";

export interface WaitingApproval extends View<wire.WaitingApproval> {}
export interface RunHistory extends View<wire.RunHistory> {}
export interface RunChange extends View<wire.RunChange> {}

/** All given conditions must match. An empty filter matches every run. */
export interface RunChangeFilter {
  readonly workflow?: string | undefined;
  /** @default failed for a retry, otherwise running */
  readonly states?: readonly RunState[] | undefined;
  readonly correlationId?: string | undefined;
  readonly tag?: string | undefined;
  /** Runs with an unrepaired dead step that has this error code or fingerprint. */
  readonly errorCode?: string | undefined;
  readonly createdAfter?: Date | string | undefined;
  readonly createdBefore?: Date | string | undefined;
  readonly finishedAfter?: Date | string | undefined;
  readonly finishedBefore?: Date | string | undefined;
}

export interface RunTriage {
  /** The approvals that wait for a decision, those of the oldest runs first. */
  approvals(): AsyncIterable<WaitingApproval>;
  /** Who paused, repaired and approved a run, and which steps failed. @throws BatonError run_not_found */
  history(id: string): Promise<RunHistory>;
  /** Changes all runs that match, newest first. A run that refuses has a `refusal`, and does not stop the others. */
  changeMany(
    kind: "retry" | "cancel" | "pause" | "resume",
    filter: RunChangeFilter,
    options?: { readonly reason?: string | undefined; readonly isDryRun?: boolean | undefined },
  ): Promise<readonly RunChange[]>;
}

export function makeRunTriage({
  services: { runs },
  ask,
  once,
}: Pick<Calls, "services" | "ask" | "once">): RunTriage {
  return {
    approvals: async function* () {
      let cursor = "";
      do {
        const page = await ask(runs.listApprovals, { limit: undefined, cursor });
        yield* page.items.map((approval) => toView(approval));
        cursor = page.nextCursor;
      } while (cursor !== "");
    },
    history: async (runId) => toView(await ask(runs.getHistory, { runId })),
    changeMany: async (kind, given, options = {}) => {
      checkOptionNames(options, ["reason", "isDryRun"]);
      const { reason = "", isDryRun = false } = options;
      const request = { kind, filter: toWireRunFilter(given), reason, isDryRun, limit: undefined };
      const changes: RunChange[] = [];
      let cursor = "";
      do {
        const page = await once(runs.changeMany, { ...request, cursor });
        changes.push(...page.items.map((change) => toView(change)));
        cursor = page.nextCursor;
      } while (cursor !== "");
      return changes;
    },
  };
}

/** Refuses misspelt and empty conditions, as filters of jobs do: they would match more runs than were meant. */
function toWireRunFilter(filter: RunChangeFilter): wire.RunFilter {
  const { workflow, states = [], correlationId, ...shared } = filter;
  checkOptionNames(shared, [
    "tag",
    "errorCode",
    "createdAfter",
    "createdBefore",
    "finishedAfter",
    "finishedBefore",
  ]);
  refuseEmpty(filter);
  const { tag, errorCode, createdAfter, createdBefore, finishedAfter, finishedBefore } =
    toWireFilter(shared);
  return {
    ...{
      workflow: workflow ?? "",
      states: [...states],
      correlationId: correlationId ?? "",
      parentId: "",
      runIds: [],
    },
    ...{ tag, errorCode, createdAfter, createdBefore, finishedAfter, finishedBefore },
  };
}

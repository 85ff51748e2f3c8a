/** The part of the client that is about approvals, histories, and changes of many runs. */
import { checkOptionNames } from "../base/option-names.ts";
import { toView, type View } from "../base/view.ts";
import type * as wire from "../gen/baton/v1/workflow.ts";
import { refuseEmpty } from "../jobs/filter.ts";
import type { Calls } from "../transport/services.ts";
import { toWireRunFilter, type RunFilter } from "./run-filter.ts";

export interface WaitingApproval extends View<wire.WaitingApproval> {}
export interface RunHistory extends View<wire.RunHistory> {}
export interface RunChange extends View<wire.RunChange> {}
export interface RunCounts extends View<wire.RunCounts> {}

export interface RunTriage {
  /** How many runs match, by state and workflow. */
  count(filter?: RunFilter): Promise<RunCounts>;
  /** The approvals that wait for a decision, those of the oldest runs first. */
  approvals(): AsyncIterable<WaitingApproval>;
  /** Who paused, repaired and approved a run, and which steps failed. @throws BatonError run_not_found */
  history(id: string): Promise<RunHistory>;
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
  services: { runs },
  ask,
  once,
}: Pick<Calls, "services" | "ask" | "once">): RunTriage {
  return {
    count: async (filter = {}) => toView(await ask(runs.count, { filter: strictFilter(filter) })),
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
      const request = { kind, filter: strictFilter(given), reason, isDryRun, limit: undefined };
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
function strictFilter(filter: RunFilter): wire.RunFilter {
  const message = toWireRunFilter(filter);
  checkOptionNames(
    filter,
    Object.keys(message).filter((name) => name !== "runIds"),
  );
  refuseEmpty(filter);
  return message;
}

/**
 * The operation that moves pinned runs to another code version. For each run, it stores a move, and polls until a worker of the target
 * version has checked the history. domain/pins.ts decides about the move, which also completes if this call is lost.
 */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

import { backoffMs } from "@baton/sdk/internal";

import { operation, resultOfItems } from "../../../base/operation.ts";
import { checkLimit, refuse, type PageOptions } from "../../../base/pages.ts";
import { withRetry } from "../../../db/retry.ts";
import { checkCodeVersion } from "../../../engine/jobs/domain/code-versions.ts";
import { CHECK_MS_MAX } from "../domain/pins.ts";
import type { RunChangesView, RunFilter } from "../../runs/domain/run-filter.ts";
import { runMoves } from "../store/run-pin.ts";
import { beginMove, type MoveRequest } from "../../deployments/transactions/move-runs.ts";
import { CHANGES_RUN, type WorkflowContext } from "../../context.ts";
import { CHANGED_MAX, listRuns } from "../../runs/operations/run-lists.ts";
import { refusalText } from "../../repairs/operations/run-changes.ts";

export interface RunMoveOptions extends PageOptions {
  readonly filter: RunFilter;
  readonly to: string;
  /** Checks the runs, and moves none. */
  readonly isDryRun?: boolean | undefined;
}

/** How long a move waits for the end of a job that runs the function. */
const BUSY_MS_MAX = 3_000;
const CALL_MS_MAX = BUSY_MS_MAX + CHECK_MS_MAX + 3_000;
const POLL_MS = { min: 10, max: 250 };

const BUSY =
  "A worker is running the function. Repeat the move; if the run is always busy, pause it first.";
const UNKNOWN = "The result of the check is not known. Repeat the move.";

export const RUN_MOVES = {
  /** Checks and moves one page of the runs that match, newest first. A run that stays does not stop the others. */
  runMoveMany: operation({
    ...CHANGES_RUN,
    // A refusal contains text that the run's worker has written, like the reason of a pause. So the caller must be allowed to read runs.
    alsoNeeds: () => ["runs:read"],
    object: ({ filter, to, isDryRun }) =>
      `to ${to}${isDryRun === true ? " (dry run)" : ""} ${JSON.stringify(filter)}`,
    auditResult: resultOfItems,
    run: async (context: WorkflowContext, options: RunMoveOptions): Promise<RunChangesView> => {
      const { filter, to, cursor, limit = CHANGED_MAX, isDryRun = false } = options;
      checkLimit(limit, CHANGED_MAX);
      refuse(checkCodeVersion("to", to));
      const { workflow: name, pinnedVersion: from, runIds } = filter;
      if (runIds === undefined && (name === undefined || from === undefined))
        refuse({
          field: "filter",
          message: "filter must have runIds, or workflow and pinnedVersion",
        });
      const { items: runs, nextCursor } = await listRuns(context, { filter, limit, cursor });
      const ids = runs.map(({ id }) => id);
      const refusals = await moveAll(context, ids, { from, to, isDryRun, by: context.caller.name });
      const items = runs.map(({ id: runId, workflow, correlationId }) => ({
        runId,
        workflow,
        correlationId,
        refusal: refusals.get(runId),
      }));
      return { items, nextCursor };
    },
  }),
};

/**
 * Begins the moves, and waits for their checks. It polls the database, because a check can end on any server.
 *
 * @returns for each run that has not moved, the reason
 */
async function moveAll(
  { db, runs: dependencies, namespaceId, announce }: WorkflowContext,
  runIds: readonly string[],
  request: Omit<MoveRequest, "id">,
): Promise<ReadonlyMap<string, string | undefined>> {
  const refusals = new Map<string, string | undefined>(runIds.map((runId) => [runId, BUSY]));
  const waiting = new Set(runIds);
  /** The runs that are being checked, by the ids of their moves. */
  const checked = new Map<string, string>();
  const begin = async (runId: string): Promise<void> => {
    const id = randomUUID();
    const run = { db, dependencies, namespaceId, runId };
    const begun = await withRetry(db, () => beginMove(run, { ...request, id })).catch(refusalText);
    // The old version is running the function, and could add records after a check. The run is tried again until `BUSY_MS_MAX`.
    if (typeof begun !== "string" && begun.kind === "busy") return;
    waiting.delete(runId);
    if (typeof begun === "string") refusals.set(runId, begun);
    else if (begun.kind === "already there") refusals.delete(runId);
    else {
      if (begun.effects !== undefined) announce(begun.effects);
      refusals.set(runId, UNKNOWN);
      checked.set(id, runId);
    }
  };
  const startMs = performance.now();
  for (let polls = 0; ; polls += 1) {
    for (const runId of waiting) await begin(runId);
    const moves = await withRetry(db, () => runMoves(db, [...checked.values()]));
    const byId = new Map(moves.map((move) => [move.id, move]));
    for (const [id, runId] of checked) {
      const move = byId.get(id);
      if (move?.end !== undefined) refusals.set(runId, move.end.refusal);
      // If the move is gone, a later move has replaced it, and its result stays unknown.
      if (move === undefined || move.end !== undefined) checked.delete(id);
    }
    const tookMs = performance.now() - startMs;
    if (tookMs > BUSY_MS_MAX) waiting.clear();
    if (waiting.size + checked.size === 0 || tookMs > CALL_MS_MAX) return refusals;
    await sleep(backoffMs(polls, POLL_MS.min, POLL_MS.max));
  }
}

/** What a run does when jobs of its steps end: the next steps start in the same transaction. */
import assert from "node:assert/strict";

import type { Transaction } from "../../db/transaction.ts";
import type { Effects } from "../../engine/transactions/effects.ts";
import type { EndedJob, JobOwner } from "../../engine/transactions/job-owner.ts";
import { runHold, runLock, type RunRow } from "../store/run.ts";
import { advanceRuns, failRuns } from "./advance-runs.ts";
import { repairRun } from "./change-runs.ts";
import type { RunParts } from "./run-parts.ts";

export function runOwner(parts: RunParts): JobOwner {
  const advance = (
    tx: Transaction,
    rows: readonly RunRow[],
    ended: readonly EndedJob[],
  ): Promise<Effects> => {
    const byRun = Map.groupBy(ended, ({ owner }) => owner.id);
    const concerned = rows.filter(({ id }) => byRun.has(id));
    return advanceRuns(tx, parts, concerned, ({ id }) =>
      (byRun.get(id) ?? []).flatMap(toHappening),
    );
  };
  return {
    links: parts.links,
    lock: runHold,
    lockToReact: async (tx, runIds) => {
      const rows = await runLock(tx, runIds);
      return (part, ended) => advance(part, rows, ended);
    },
    react: async (tx, ended) => {
      const ids = new Set(ended.map(({ owner }) => owner.id));
      return advance(tx, await runLock(tx, [...ids]), ended);
    },
    fail: async (tx, ended, failure) => {
      const rows = await runLock(tx, [...new Set(ended.map(({ owner }) => owner.id))]);
      return failRuns(tx, parts, rows, failure, () => ended.flatMap(toHappening));
    },
    // Its step starts a new job.
    redrive: (db, namespaceId, owner, by) => {
      assert(owner.kind === "run");
      const { id, step, branch } = owner;
      return repairRun(db, parts, namespaceId, id, () => ({ kind: "redriven", step, branch }), by);
    },
  };
}

function toHappening({ owner, jobId, attempt, state, result, error }: EndedJob) {
  if (owner.kind !== "run") return [];
  const { step, branch } = owner;
  return [{ kind: "ended", step, branch, jobId, attempt, state, result, error } as const];
}

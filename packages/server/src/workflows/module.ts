/** Workflows and their runs, which own the jobs of their steps. */
import { InputCheck } from "../dispatch/input-check.ts";
import { RunStarts } from "../dispatch/run-starts.ts";
import { WorkflowLookup } from "../dispatch/workflow-lookup.ts";
import { SWEEP_BATCH_MAX } from "../domain/limits.ts";
import { NO_TRANSLATIONS, type Translations } from "../domain/workflow/dialect.ts";
import { atStart } from "../engine/core.ts";
import type { Engine } from "../engine/module.ts";
import { provide, type Module } from "../engine/server-module.ts";
import { ApprovalLinks } from "../operations/approval-links.ts";
import type { OwnedWork } from "../operations/job-owner.ts";
import { Programs } from "../operations/programs.ts";
import { ValueCache } from "../operations/read-values.ts";
import { runOwner } from "../operations/run-owner.ts";
import type { RunParts } from "../operations/run-parts.ts";
import { withScheduledRuns } from "../operations/start-scheduled-runs.ts";
import { dropPartitions, historyDays, untilDone, type Prune } from "../services/pruner.ts";
import { fireTimersOnce } from "../services/run-timers.ts";
import { linkKey } from "../store/link-key.ts";
import { runChildrenRenew, runTreePrune } from "../store/run-tree.ts";
import { runValuePrune } from "../store/run-value.ts";
import { APPROVALS } from "./operations/approvals.ts";
import type { WorkflowParts } from "./operations/context.ts";
import { RUN_CHANGES } from "./operations/run-changes.ts";
import { RUN_READS } from "./operations/run-reads.ts";
import { RUN_STARTS } from "./operations/run-starts.ts";
import { WORKFLOWS } from "./operations/workflows.ts";

export const WORKFLOW_OPERATIONS = {
  ...WORKFLOWS,
  ...RUN_STARTS,
  ...RUN_READS,
  ...RUN_CHANGES,
  ...APPROVALS,
};

export interface WorkflowOptions {
  /** Address at which browsers reach this server, ending with a slash. @default that of its HTTP port */
  readonly publicUrl?: string | undefined;
  /** The rules of workflows that were translated from other systems. @default none can run */
  readonly translations?: Translations | undefined;
}

export interface Workflows extends Module {
  readonly parts: WorkflowParts;
  /** Starts runs in place of the jobs whose task names a workflow. */
  readonly work: OwnedWork;
}

export async function workflowModule(
  { core, dispatch: { announce, insertJobs }, parts: engine }: Engine,
  { publicUrl, translations = NO_TRANSLATIONS }: WorkflowOptions,
): Promise<Workflows> {
  const { db, owners, payloadBytesMax, idempotencyMs, lease } = core;
  const key = await atStart(core, () => linkKey(db));
  const runInputs = new InputCheck(core);
  const runs: RunParts = {
    ...{ owners, insertJobs, payloadBytesMax, ...translations },
    programs: new Programs(),
    values: new ValueCache(),
    checkInputs: runInputs.checkRuns.bind(runInputs),
    links: new ApprovalLinks(key, () => publicUrl ?? `${lease.httpAddress ?? ""}/`),
  };
  const parts: WorkflowParts = {
    ...{ runs, runInputs, idempotencyMs },
    runStarts: new RunStarts({ ...core, runs, announce }),
    workflowLookup: new WorkflowLookup(db, runs.programs),
    stepPlaces: new Map(),
  };
  return {
    parts,
    work: withScheduledRuns(runs),
    operations: provide(WORKFLOW_OPERATIONS, { ...engine, ...parts }),
    due: { timers: () => fireTimersOnce(db, runs, announce) },
    owners: { run: runOwner(runs) },
    prune: pruneRuns,
    stop: () => parts.runStarts.idle(),
  };
}

/** Failed runs can be retried as long as dead jobs can be redriven. */
export const pruneRuns: Prune = async (db, retention) => {
  const days = historyDays(retention);
  // Each round reaches the children of those before.
  while ((await runChildrenRenew(db, days, SWEEP_BATCH_MAX)) > 0);
  const dropped = await dropPartitions(db, days, "run_finished", "run_step");
  await untilDone((limit) => runValuePrune(db, limit));
  await untilDone((limit) => runTreePrune(db, limit));
  return dropped;
};

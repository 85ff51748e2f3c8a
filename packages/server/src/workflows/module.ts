/**
 * Connects the features of workflows to the server. It creates their caches and batchers, and hands over their operations, background
 * loops, risks and retention. It also registers runs as the owners of jobs: see run-owner.ts.
 */
import { RATE_MS_MAX } from "../base/limits.ts";
import { atStart } from "../engine/core.ts";
import { Hint } from "../engine/background/dispatch/hint-listeners.ts";
import {
  dropPartitions,
  historyDays,
  untilDone,
  type Prune,
} from "../engine/background/dispatch/pruner.ts";
import { InputCheck } from "../engine/submit/dispatch/input-check.ts";
import type { Engine } from "../engine/module.ts";
import { unlessIdle, provide, type Module } from "../engine/server-module.ts";
import type { OwnedWork } from "../engine/jobs/transactions/job-owner.ts";
import { RunStarts } from "./starts/dispatch/run-starts.ts";
import { DueBatches } from "../engine/background/dispatch/due-batches.ts";
import { RUN_HISTORIES } from "./runs/operations/run-histories.ts";
import { runRisks } from "./runs/operations/run-risks.ts";
import { STEP_READS } from "./runs/operations/step-reads.ts";
import { RUN_JOURNALS } from "./interpreters/operations/run-journals.ts";
import { RUN_LISTS } from "./runs/operations/run-lists.ts";
import { RUN_MOVES } from "./functions/operations/run-moves.ts";
import { orphanPrune, recordPrune } from "./runs/store/run-retention.ts";
import { unresolvedPrune } from "./runs/store/run-unresolved.ts";
import { LargeHistories } from "./runs/dispatch/large-histories.ts";
import { StepQueues } from "./limits/dispatch/step-queues.ts";
import { claimPrune, stepKeyPrune } from "./limits/store/step-claim.ts";
import { messageRelay, timerFiring } from "./due-work.ts";
import { WorkflowLookup } from "./definitions/dispatch/workflow-lookup.ts";
import { NO_TRANSLATIONS, type Translations } from "./definitions/domain/dialect.ts";
import { APPROVALS } from "./approvals/operations/approvals.ts";
import type { WorkflowDependencies } from "./context.ts";
import { RUN_CHANGES } from "./repairs/operations/run-changes.ts";
import { RUN_READS } from "./runs/operations/run-reads.ts";
import { RUN_STARTS } from "./starts/operations/run-starts.ts";
import { RUN_TOKENS } from "./runs/operations/run-tokens.ts";
import { UNRESOLVED_STEPS } from "./repairs/operations/unresolved-steps.ts";
import { WORKFLOWS } from "./definitions/operations/workflows.ts";
import { linkKey } from "./approvals/store/link-key.ts";
import { runTreePrune } from "./runs/store/run-tree.ts";
import { ApprovalLinks } from "./approvals/transactions/approval-links.ts";
import { HistoryFeed } from "./functions/transactions/history-feed.ts";
import { Journals } from "./interpreters/transactions/journals.ts";
import { Programs } from "./definitions/transactions/programs.ts";
import { ValueCache } from "./runs/transactions/read-values.ts";
import { runOwner } from "./run-owner.ts";
import type {
  ReadEnvironment,
  ReadSchema,
  RunDependencies,
} from "./runs/transactions/run-dependencies.ts";
import { withScheduledRuns } from "./starts/transactions/start-scheduled-runs.ts";
import { runApart } from "../engine/background/dispatch/run-apart.ts";
import { keyDeadlockSteps } from "./decisions/transactions/end-key-deadlocks.ts";
import { wakeAfterRollout } from "./deployments/transactions/wake-for-code.ts";
import { clockMs } from "../db/clock.ts";
import { Checkpoints } from "./decisions/dispatch/checkpoints.ts";
import { FUNCTIONS } from "./functions/operations/functions.ts";
import { AddressQueues } from "./messages/dispatch/address-queues.ts";
import { MESSAGES } from "./messages/operations/messages.ts";
import { messagePrune } from "./mailboxes/store/run-message.ts";
import { rolloutNextEnded } from "./functions/store/function-rollout.ts";
import type { Db } from "../db/sql.ts";
import { workflowSection } from "./deployments/operations/workflow-section.ts";
import { RUN_DELETIONS } from "./runs/operations/run-deletions.ts";
import { drawRun } from "../engine/queues/domain/version-routing.ts";

export const WORKFLOW_OPERATIONS = {
  ...WORKFLOWS,
  ...RUN_STARTS,
  ...RUN_TOKENS,
  ...RUN_READS,
  ...RUN_LISTS,
  ...RUN_HISTORIES,
  ...STEP_READS,
  ...RUN_CHANGES,
  ...RUN_DELETIONS,
  ...RUN_MOVES,
  ...UNRESOLVED_STEPS,
  ...RUN_JOURNALS,
  ...APPROVALS,
  ...FUNCTIONS,
  ...MESSAGES,
};

export interface WorkflowOptions {
  /** Address at which browsers reach this server, ending with a slash. @default that of its HTTP port */
  readonly publicUrl?: string | undefined;
  /** The rules of workflows that were translated from other systems. @default none can run */
  readonly translations?: Translations | undefined;
  /** @default none */
  readonly readEnvironment?: ReadEnvironment | undefined;
  readonly readSchema?: ReadSchema | undefined;
}

export interface Workflows extends Module {
  readonly dependencies: WorkflowDependencies;
  /** How schedules start their ticks: a job whose task names a workflow becomes a run. */
  readonly work: OwnedWork;
  /** Woken when app events have pending deliveries. */
  readonly deliveryHint: Hint;
}

export async function workflowModule(
  { core, dispatch: { announce, insertJobs }, dependencies: engine }: Engine,
  { credentialEnd, permissionsNow }: Pick<WorkflowDependencies, "credentialEnd" | "permissionsNow">,
  {
    publicUrl,
    translations = NO_TRANSLATIONS,
    readEnvironment = async () => [],
    readSchema = async () => undefined,
  }: WorkflowOptions,
): Promise<Workflows> {
  const { db, owners, payloadBytesMax, idempotencyMs, lease } = core;
  const key = await atStart(core, () => linkKey(db));
  const runInputs = new InputCheck(core);
  const deliveryHint = new Hint();
  const runs: RunDependencies = {
    ...{ owners, insertJobs, payloadBytesMax, idempotencyMs, ...translations },
    // Epoch 0 means that the database was never restored.
    epoch: lease.epoch === 0 ? undefined : lease.epoch,
    // Features that come before `decisions` may not import it, so they get this function as a dependency.
    programs: new Programs(),
    values: new ValueCache(),
    journals: new Journals(),
    feed: new HistoryFeed(),
    awaitedReplies: new Map(),
    wakeDeliveries: () => {
      core.idleness.wake();
      deliveryHint.wake();
    },
    drawShares: ({ namespaceId, workflow }) =>
      drawRun(engine.lanes.routings(namespaceId), workflow, Math.random),
    hasOtherVersions: (namespaceId) =>
      engine.lanes.routings(namespaceId).some(({ share, aborted }) => share || aborted.length > 0),
    knownTask: (namespaceId, name) => engine.lanes.task(namespaceId, name),
    ensureLane: (...name) => engine.lanes.ensure(...name),
    mapInput: async (on, { kind, from }, template) =>
      engine.manifests.handlers[kind]?.fill?.(on, template, from, false),
    readEnvironment,
    readSchema,
    checkValue: runInputs.verdict.bind(runInputs),
    checkInputs: runInputs.checkRuns.bind(runInputs),
    links: new ApprovalLinks(key, () => publicUrl ?? `${lease.httpAddress ?? ""}/`),
  };
  const dependencies: WorkflowDependencies = {
    ...{ runs, runInputs, idempotencyMs, signingKey: key, credentialEnd, permissionsNow },
    runStarts: new RunStarts({ ...core, runs, announce }),
    checkpoints: new Checkpoints({ ...core, runs, announce }),
    workflowLookup: new WorkflowLookup(db, runs.programs),
    addressQueues: new AddressQueues(),
    polledSteps: new Map(),
    largeHistories: new LargeHistories(),
  };
  const stepQueues = new StepQueues({ ...core, announce });
  const timers = new DueBatches({ ...core, announce }, timerFiring(db, runs));
  const messages = new DueBatches({ ...core, announce }, messageRelay({ db, runs, announce }));
  const rollouts = new DueBatches(
    { ...core, announce },
    {
      loop: "end_rollouts",
      noun: "function",
      batchMax: 1,
      next: (most, among) => rolloutNextEnded(db, most, among),
      take: (_most, among) => wakeAfterRollout(db, among),
    },
  );
  return {
    dependencies,
    deliveryHint,
    work: withScheduledRuns(runs),
    operations: provide(WORKFLOW_OPERATIONS, { ...engine, ...dependencies }),
    declares: { workflow: workflowSection({ ...engine, ...dependencies }) },
    loops: {
      end_rollouts: unlessIdle(ROLLOUT_POLL_MS, async () => lease.isLeader && rollouts.passOnce()),
      end_key_deadlocks: unlessIdle(DEADLOCK_POLL_MS, async () => {
        if (lease.isLeader)
          await runApart(db, "end_key_deadlocks", await keyDeadlockSteps(db, runs, announce));
      }),
    },
    due: {
      timers: async () => Math.min(await timers.passOnce(), stepQueues.startIfDue()),
      messages: messages.passOnce,
    },
    owners: { run: runOwner(runs) },
    risks: runRisks(runs),
    prune: pruneRuns,
    stop: async () => {
      await dependencies.runStarts.idle();
      await dependencies.checkpoints.idle();
      await stepQueues.idle();
    },
  };
}

const DAY_MS = 86_400_000;

/** How often the leader looks for runs that stay in a removed step after the last old worker has left. */
const ROLLOUT_POLL_MS = 5_000;

/** How often the leader looks for runs that wait for each other's ordered keys. */
const DEADLOCK_POLL_MS = 5_000;

/** Deletes what expired runs have left in other tables. engine/retention deletes the runs themselves, and their step history. */
export const pruneRuns: Prune = (db, retention) => {
  const days = historyDays(retention);
  return {
    run_unresolved: () => unresolvedPrune(db),
    ...dropPartitions(db, days, "run_generation"),
    run_value: () => untilDone((limit) => orphanPrune(db, "run_value", limit)),
    run_command: () => untilDone((limit) => orphanPrune(db, "run_command", limit)),
    run_subscription: () => untilDone((limit) => orphanPrune(db, "run_subscription", limit)),
    run_entry: () => untilDone((limit) => orphanPrune(db, "run_entry", limit)),
    function_record: async () => {
      const beforeMs = (await clockMs(db)) - days * DAY_MS;
      await untilDone((limit) => recordPrune(db, beforeMs, limit));
      await untilDone((limit) => claimPrune(db, limit));
      await untilDone((limit) => stepKeyPrune(db, RATE_MS_MAX, limit));
    },
    run_message: async () => pruneMessages(db, (await clockMs(db)) - days * DAY_MS),
    run_tree: () => untilDone((limit) => runTreePrune(db, limit)),
  };
};

/** Deletes old messages, and the published state and unique keys of old runs. @param beforeMs later runs and messages stay */
export async function pruneMessages(db: Db, beforeMs: number): Promise<void> {
  await untilDone((limit) => messagePrune(db, beforeMs, limit));
  for (const table of ["run_message", "run_published", "run_key"] as const)
    await untilDone((limit) => recordPrune(db, beforeMs, limit, table));
}

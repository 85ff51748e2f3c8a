/**
 * Begins a run anew under the same id, with new idempotency keys, so all of its steps take effect again. So it asks about every effect that may
 * still stand. It can change the run's input or version, and so move the run to another limit. Only a compatibility API asks for the
 * latest version or another correlation id.
 */
import { inputRefusal } from "../../runs/domain/input-refusal.ts";
import { runCommandSupersede } from "../../runs/store/run-command.ts";
import { AppError } from "../../../base/errors.ts";
import type { Db } from "../../../db/db.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { mergeEffects, type Effects } from "../../../engine/jobs/transactions/effects.ts";
import { runCopiesForget } from "../../../engine/jobs/store/work-copy.ts";
import type { Approver } from "../../approvals/domain/approvers.ts";
import { impliedSchemaOf } from "../../definitions/domain/program.ts";
import { limitOfRun } from "../../definitions/domain/run-limit.ts";
import { initialState, writeState } from "../../runs/domain/run-state.ts";
import { isGone } from "../../repair-rules/domain/survey.ts";
import { setUnresolved, UNRESOLVED_MAX } from "../../runs/domain/unresolved.ts";
import { runDescendantsForget } from "../../runs/store/run-tree.ts";
import { runFull, type RunFullRow } from "../../runs/store/run-read.ts";
import { generationInsert } from "../../functions/store/run-generation.ts";
import * as store from "../../runs/store/run.ts";
import { workflowFind } from "../../definitions/store/workflow.ts";
import { advanceRuns } from "../../decisions/transactions/advance-runs.ts";
import { guardRestart } from "./guard-repair.ts";
import { programOf } from "../../definitions/transactions/programs.ts";
import { lockForEnds, wakeWaiting } from "../../limits/transactions/run-limits.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { resumeEventsOrRefuse } from "../../subscriptions/transactions/missed-events.ts";
import { reclaimUniqueKey } from "../../mailboxes/transactions/unique-keys.ts";
import { resubscribeRuns } from "../../subscriptions/transactions/subscribe-runs.ts";
import type { ChangedRun } from "../../decisions/transactions/change-runs.ts";
import { readmitTick } from "../../decisions/transactions/awaited-tick.ts";
import { lockRevived, requireIndependent, requireOwnRoom } from "./admit-repair.ts";
import { EMPTY_PLAN, refusable, reopenParent, type DryRun } from "./repair-run.ts";
import { askTree, NOTHING_ASKED, type Asked } from "./ask-tree.ts";
import { recordRepair } from "./record-repair.ts";
import { leaveQuestion } from "../../decisions/transactions/own-pause.ts";
import { repairCountRead } from "../../../engine/jobs/store/repair-count.ts";
import { requireRepairCount, UndecidedRepair } from "../../repair-rules/domain/decisions.ts";
import { UnchangedRun } from "../../runs/domain/decision.ts";
import type { RepairOptions } from "../../runs/domain/retry-plan.ts";

export interface Restart extends RepairOptions {
  /** JSON text; absent: its own. */
  readonly input: string | undefined;
  /** With the latest version of its workflow: the run must have ended. */
  readonly isLatest?: boolean | undefined;
  /** Absent: its own. */
  readonly correlationId?: string | undefined;
  /** Absent: no approver. */
  readonly by?: Approver | undefined;
}

/** Begins a run anew, whatever its state is. @throws AppError run_not_found, change_refused, permission_denied, run_limit_reached */
export function restartRun(run: ChangedRun, restart: Restart): Promise<Effects> {
  const { dependencies, namespaceId, runId } = run;
  const { input: given, isLatest = false, correlationId, by } = restart;
  return refusable(run, async (tx) => {
    const { row, wasOver, ended, asked, repairCount } = await admitRestart(tx, run, restart);
    if (asked.undecided.length > 0) throw new UndecidedRepair(asked.undecided, repairCount);
    await reclaimUniqueKey(tx, row);
    const before = { ...row, input: await store.runInput(tx, row) };
    const latest = isLatest ? await workflowFind(tx, namespaceId, row.workflow) : undefined;
    const { program_id: programId } = latest ?? row;
    const program = await dependencies.programs.get(tx, programId);
    requireIndependent(row, program);
    const inputs =
      given === undefined
        ? []
        : [{ workflow: row.workflow, schema: impliedSchemaOf(program), input: given }];
    const [checked] = await dependencies.checkInputs(namespaceId, inputs);
    const refusal =
      given === undefined ? undefined : inputRefusal(program, row.workflow, { input: given });
    const input = refusal ?? checked;
    if (input instanceof AppError) throw input;
    if (row.state.function !== undefined) await archiveGeneration(tx, row, ended);
    await store.runRestart(tx, runId, { input, correlationId });
    const command = { kind: "restarted", by: by?.name, input } as const;
    await recordRepair(tx, runId, command, { given: restart, repairCount });
    // The restart starts new child runs. A later retry of an old one would do its work a second time. Without the mark, `runIsSuperseded`
    // would notice that only once a replacement with the same input has started.
    await runCommandSupersede(tx, runId);
    await runDescendantsForget(tx, runId);
    await runCopiesForget(tx, runId);
    if (latest !== undefined) {
      // The state begins anew for the latest program, but `executions` goes on counting. A graph derives its idempotency keys after a
      // restart from that count, so a second such restart would otherwise reuse the keys of the first, and a provider would ignore its
      // charge. The unresolved steps stay listed, so that no effect is forgotten, but the new program cannot undo them.
      const { executions = 0, hasRows = false, journal } = row.state;
      const own = row.state.function && { function: row.state.function };
      const kept = { executions, hasRows, ...(journal && { journal }), ...own, isStarted: true };
      const state = { ...initialState(program, row.state), ...kept };
      setUnresolved(
        state,
        (row.state.unresolved ?? []).map((one) => ({ ...one, canUndo: false })),
      );
      const { version } = latest;
      await store.runProgramSet(tx, runId, { programId, version, state: writeState(state) });
    }
    await resubscribeRuns(tx, dependencies, [runId]);
    await resumeEventsOrRefuse(tx, dependencies, { row, program });
    // Read the row again, because the statements above have changed it.
    const [locked = row] = await store.runLock(tx, [runId]);
    const { row: read } = await leaveQuestion(tx, locked);
    const gone = asked.instructions.get(runId)?.filter(({ answer }) => isGone(answer)) ?? [];
    read.state.answers = gone.slice(0, UNRESOLVED_MAX);
    const restarted = wasOver ? await readmitTick(tx, dependencies, read) : read;
    const moved = await withNewLimit(tx, dependencies, before, {
      ...restarted,
      input: input ?? before.input,
    });
    if (wasOver && moved === undefined) await requireOwnRoom(tx, dependencies, row);
    const effects = await (moved === undefined
      ? advanceRuns(tx, dependencies, [restarted], () => [{ kind: "restarted", isLatest }])
      : restartWithLimit(tx, dependencies, row, moved, isLatest));
    return mergeEffects([effects, await reopenParent(tx, run, row, by, asked)]);
  });
}

/** The dry run of {@link restartRun}. */
export async function planRestart(run: ChangedRun, restart: Restart): Promise<DryRun> {
  let found = EMPTY_PLAN;
  await refusable(run, async (tx) => {
    const { row, asked, repairCount } = await admitRestart(tx, run, restart);
    requireIndependent(row, await run.dependencies.programs.get(tx, row.program_id));
    const { steps, ...shown } = asked.show(undefined);
    const renewed = steps.map((step) => ({ ...step, isNewKey: step.action === "run" }));
    found = { ...found, ...shown, steps: renewed, isKnown: asked !== NOTHING_ASKED, repairCount };
    // This rolls the transaction back.
    throw new UnchangedRun();
  });
  return found;
}

/** Locks and revives a run, and asks the questions of its restart. */
async function admitRestart(
  tx: Transaction,
  run: ChangedRun,
  restart: Restart,
): Promise<{
  readonly row: store.RunRow;
  readonly wasOver: boolean;
  /** The run before it was revived. */
  readonly ended: RunFullRow | undefined;
  readonly asked: Asked;
  readonly repairCount: number;
}> {
  const { dependencies, namespaceId, runId } = run;
  const { input, isLatest = false, by } = restart;
  const isLive = isLatest && (await store.runLock(tx, [runId])).length > 0;
  if (isLive) throw new AppError("change_refused", `Run ${runId} has not ended.`, { runId });
  let ended: RunFullRow | undefined;
  const { row, wasOver } = await lockRevived(tx, run, async () => {
    ended = await runFull(tx, namespaceId, runId);
  });
  const repairCount = await repairCountRead(tx, runId);
  requireRepairCount(restart, repairCount);
  await guardRestart(
    { tx, programs: dependencies.programs, row, by },
    input !== undefined || isLatest,
  );
  const asked = await askTree(
    tx,
    dependencies,
    runId,
    { ...restart, kind: "restarted" },
    repairCount,
  );
  return { row, wasOver, ended: wasOver ? ended : undefined, asked, repairCount };
}

/** Archives the generation of a function with the end that it had. One that the restart interrupts counts as cancelled. */
function archiveGeneration(
  tx: Db,
  row: store.RunRow,
  ended: RunFullRow | undefined,
): Promise<void> {
  return generationInsert(tx, row.id, {
    outcome: ended === undefined || ended.outcome === "running" ? "cancelled" : ended.outcome,
    error: ended?.error ?? undefined,
    output: ended?.output ?? undefined,
    finishedAt: ended?.finished_at ?? undefined,
    jobId: row.state.function?.jobId,
  });
}

type RowWithInput = store.RunRow & { readonly input: string };

/** The restarted run with the limit that follows from its input and its program. @returns undefined when it keeps its limit */
async function withNewLimit(
  tx: Db,
  dependencies: RunDependencies,
  before: RowWithInput,
  after: RowWithInput,
): Promise<store.RunRow | undefined> {
  const programs = await dependencies.programs.read(tx, [before.program_id, after.program_id]);
  const limitOf = ({ program_id: programId, workflow, input }: RowWithInput) => {
    const limit = limitOfRun(programOf(programs, programId), workflow, input)?.limit;
    return { limit_key: limit?.key ?? null, limit_count: limit?.count ?? null };
  };
  const had = (limit: ReturnType<typeof limitOf>): boolean =>
    limit.limit_key === before.limit_key && limit.limit_count === before.limit_count;
  // A limit that does not follow from the definition was given by the call that started the run, and stays. Otherwise a restart would drop
  // that limit, and the run could work beside the others of its key.
  const isOfCall = !had(limitOf(before));
  const limit = limitOf(after);
  return isOfCall || had(limit) ? undefined : { ...after, ...limit, is_waiting: false };
}

/** Moves a run to its new limit, and leaves its room in the old one to the next run. */
async function restartWithLimit(
  tx: Transaction,
  dependencies: RunDependencies,
  before: store.RunRow,
  after: store.RunRow,
  isLatest: boolean,
): Promise<Effects> {
  await lockForEnds(tx, dependencies.owners, [before, after]);
  await requireOwnRoom(tx, dependencies, after);
  await store.runLimitSet(tx, after);
  const hasNext = await wakeWaiting(tx, [before]);
  const kind = before.state.isStarted === true ? "restarted" : "started";
  const effects = await advanceRuns(tx, dependencies, [after], () => [{ kind, isLatest }]);
  return mergeEffects([effects, { timerInMs: hasNext ? 0 : undefined }]);
}

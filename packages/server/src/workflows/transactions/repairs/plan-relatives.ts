/**
 * The runs above and below a repaired one. Their reactions to the failure can have reversed its effects, and the other way round.
 *
 * A repair continues the functions below its run much later. Their questions are part of its plan: otherwise it would repeat its own
 * steps, only to fail at a child that refuses. A child that is not found here still refuses by itself.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { valuesOwn } from "../../../engine/store/value-owner.ts";
import { hasLeftovers } from "../../domain/decider/compensate.ts";
import { RefusedChange } from "../../domain/decision.ts";
import { compensationOf, resetsOf, stepsOf } from "../../domain/functions/history.ts";
import { RepairPlan } from "../../domain/functions/repair-plan.ts";
import { leftoversOf, requestOf } from "../../domain/functions/repairs.ts";
import { questionsOf } from "../../domain/functions/reset-steps.ts";
import { stepKeyOf, type FunctionFacts } from "../../domain/functions/function-draft.ts";
import { nameInChild, namesOwnStep } from "../../domain/repairs/decisions.ts";
import type { PlannedStep, Retry, RetryDecision } from "../../domain/repairs/retry-plan.ts";
import { warnOfRepair } from "../../domain/repairs/dangers.ts";
import { unpackStep } from "../../domain/program.ts";
import { storedStepStates, type Repair } from "../../domain/run-state.ts";
import { areEffectsGuarded, recordListForDecider } from "../../store/function-record.ts";
import { runIsSuperseded } from "../../store/run-command.ts";
import { runFull } from "../../store/run-read.ts";
import { runFinishedStateSet, runFunctionsBelow, type FailedBelow } from "../../store/run-tree.ts";
import type { RunRow } from "../../store/run.ts";
import { isItem } from "../advance-runs.ts";
import type { RunParts } from "../run-parts.ts";
import { planChildGraphs, planOfGraph, type ChildGraphs } from "./plan-child-graphs.ts";

/** Each takes a read of its history. */
const CHILDREN_MAX = 1_000;

type Row = Pick<RunRow, "id" | "state" | "generation">;

/** What is needed of a plan. The histories of all children would not fit in memory. */
interface Summary {
  readonly hasReaction: boolean;
  /** It goes on only because the retry is a plain one. */
  readonly isPlain: boolean;
  readonly questions: readonly PlannedStep[];
  readonly decisions: readonly RetryDecision[];
  /** By the child runs of its discarded calls, whether they go on. */
  readonly calls: ReadonlyMap<string | undefined, boolean>;
}

interface Relative extends Summary {
  readonly row: Row;
  /** The functions above it, and the repaired run. */
  readonly callerIds: readonly string[];
  readonly isContinued: boolean;
}

/**
 * Gives each function its decisions, and the run its warnings. Call it before the repair, which can revive them.
 *
 * @returns the steps that still need a decision, and the repair for the run itself @throws RefusedChange
 */
export async function planRelatives(
  tx: Transaction,
  parts: RunParts,
  top: RunRow,
  given: Repair,
): Promise<{ readonly questions: readonly PlannedStep[]; readonly repair: Repair }> {
  const isGraph = top.state.function === undefined;
  await guardGraphAbove(tx, parts, top, given);
  if (!(await continuesWork(tx, top, given))) return { questions: [], repair: given };
  // A child cannot pause before the next step of its parent.
  const repair =
    given.kind === "retried" && given.isPlain === true && !isGraph && top.parent_id === null
      ? { ...given, canPause: await areEffectsGuarded(tx, top.namespace_id, top.workflow) }
      : given;
  const isBelowReaction = await hasReactionAbove(tx, top);
  const runs = await functionsBelow(tx, top, repair);
  const reacted = [...runs.values()].filter((one) => one.hasReaction);
  const aboveReaction = new Set(reacted.flatMap((one) => one.callerIds));
  const child = reacted.find(({ row }) => row.id !== top.id);
  const canAnswer = repair.isPlain !== true && repair.kind !== "redriven";
  if (child !== undefined && !canAnswer && (isGraph || repair.kind === "rerun"))
    warnOfRepair(
      top.state,
      `The child run ${child.row.id} has reacted to its failure. If it has reversed a step that is kept, this run goes on without that effect.`,
    );
  if (repair.kind === "rerun")
    return {
      questions: [],
      repair: { ...repair, hasOuterReaction: canAnswer && child !== undefined },
    };
  const graphs = await graphsBelow(tx, parts, top, repair);
  const questions = [graphs.questions];
  for (const [id, one] of runs) {
    if (id === top.id || !one.isContinued) continue;
    const hasOuterReaction =
      isBelowReaction ||
      aboveReaction.has(id) ||
      one.callerIds.some((callerId) => runs.get(callerId)?.hasReaction);
    const plan = hasOuterReaction
      ? await summaryOf(tx, one.row, { ...forChildren(repair), hasOuterReaction }, id)
      : one;
    questions.push(plan.questions);
    await handDown(tx, one.row, plan, hasOuterReaction);
  }
  if (repair.kind === "retried") requireTaken(repair, [graphs, ...runs.values()]);
  // Released programs have had no refusal because of a graph, or of a graph's children. Those that cannot answer are only warned.
  const isExposed =
    ((!isGraph || canAnswer) && (isBelowReaction || aboveReaction.has(top.id))) ||
    (canAnswer && graphs.hasReaction);
  return {
    questions: questions.flat(),
    repair: isExposed ? { ...repair, hasOuterReaction: true } : repair,
  };
}

function requireTaken(
  { decisions = [], isBulk }: Retry,
  runs: readonly Pick<Summary, "decisions">[],
): void {
  const taken = new Set(runs.flatMap((one) => one.decisions));
  const left = decisions.find(
    (one) => !taken.has(one) && !one.step.endsWith("*") && !namesOwnStep(one.step),
  );
  if (left !== undefined && isBulk !== true)
    throw new RefusedChange(`The retry continues no step ${JSON.stringify(left.step)}.`);
}

/** A run that only finishes its compensations takes no decisions, so a question would leave it without any repair. */
async function continuesWork(
  tx: Transaction,
  { id, state }: Row,
  repair: Repair,
): Promise<boolean> {
  if (state.function === undefined) return repair.kind === "retried" && !hasLeftovers(state);
  if (state.isClosed !== true || state.ending === undefined) return false;
  if ("name" in repair && repair.name?.endsWith(compensationOf(""))) return false;
  return leftoversOf(await historyOf(tx, id)).length === 0;
}

async function historyOf(
  tx: Transaction,
  id: string,
): Promise<Pick<FunctionFacts, "steps" | "resets">> {
  const records = await recordListForDecider(tx, id);
  return { steps: stepsOf(records), resets: resetsOf(records) };
}

/**
 * A child is repaired by itself, although its parent, a graph, has reacted to its failure. The parent may have refunded its own steps or
 * the child's, and only a retry of the parent can ask about both.
 *
 * @throws RefusedChange
 */
async function guardGraphAbove(
  tx: Transaction,
  parts: RunParts,
  top: RunRow,
  repair: Repair,
): Promise<void> {
  const { parent_id: parentId, is_parent_told: isTold } = top;
  if (parentId === null || !isTold || hasLeftovers(top.state)) return;
  const parent = await runFull(tx, top.namespace_id, parentId);
  if (parent === undefined || parent.outcome === "succeeded") return;
  const { reaction } =
    (await planOfGraph(tx, parts, parent, { kind: "retried", isPlain: true })) ?? {};
  if (reaction === undefined) return;
  const text = `Its parent ${parentId} has reacted to the failure with the step ${reaction}, which may have reversed earlier effects.`;
  // The repair of an item continues its parent too.
  if (repair.isPlain !== true && repair.kind !== "redriven" && isItem(top))
    throw new RefusedChange(`${text} Retry the parent instead.`);
  warnOfRepair(top.state, text);
}

function graphsBelow(
  tx: Transaction,
  parts: RunParts,
  top: RunRow,
  repair: Repair,
): Promise<ChildGraphs> {
  const states = storedStepStates(top.state);
  let own: Promise<Summary> | undefined;
  const isContinued = async ({ call_id: callId, top_step: step }: FailedBelow): Promise<boolean> =>
    top.state.function === undefined
      ? ["failed", "cancelled"].includes(states.get(unpackStep(step).step))
      : (await (own ??= summaryOf(tx, top, repair))).calls.get(callId) === true;
  const retry = repair.kind === "retried" ? repair : ({ kind: "retried", isPlain: true } as const);
  return planChildGraphs(tx, parts, top, { retry, isContinued });
}

/** Of a child that is repaired by itself. */
async function hasReactionAbove(tx: Transaction, top: RunRow): Promise<boolean> {
  for (let id = top.is_parent_told && !isItem(top) ? top.parent_id : null; id !== null;) {
    const row = await runFull(tx, top.namespace_id, id);
    if (row === undefined) break;
    const isFunction = row.state.function !== undefined;
    if (isFunction || row.state.undo?.undone !== undefined)
      warnOfRepair(
        top.state,
        `Its parent ${top.parent_id} has already taken its failure. This run goes on alone, also if the runs above it have undone their steps.`,
      );
    if (isFunction && (await summaryOf(tx, row, { kind: "retried" })).hasReaction) return true;
    id = row.parent_id;
  }
  return false;
}

/** Those whose failures the repair discards, by id. With the run itself, if it is a function that has any. */
async function functionsBelow(
  tx: Transaction,
  top: RunRow,
  repair: Repair,
): Promise<ReadonlyMap<string, Relative>> {
  const found = new Map<string, Relative>();
  const below = await runFunctionsBelow(tx, top.id, CHILDREN_MAX + 1);
  if (below.length === 0) return found;
  if (below.length > CHILDREN_MAX)
    warnOfRepair(
      top.state,
      `Only ${CHILDREN_MAX} of its failed child runs were checked for effects that other runs have reversed.`,
    );
  if (top.state.function !== undefined)
    found.set(top.id, {
      ...(await summaryOf(tx, top, repair)),
      row: top,
      callerIds: [],
      isContinued: true,
    });
  const states = storedStepStates(top.state);
  for (const { id, caller_id: callerId, call_id: callId, top_step: step } of below) {
    const caller = found.get(callerId);
    const isDiscarded =
      caller?.calls.has(callId) ??
      (callerId === top.id && ["failed", "cancelled"].includes(states.get(unpackStep(step).step)));
    const row = isDiscarded ? await runFull(tx, top.namespace_id, id) : undefined;
    if (row === undefined || (!caller?.calls.has(id) && (await runIsSuperseded(tx, id)))) continue;
    const isContinued =
      caller === undefined || (caller.isContinued && caller.calls.get(callId) === true);
    const summary = await (isContinued
      ? summaryOf(tx, row, forChildren(repair), id)
      : summaryOf(tx, row, { kind: "retried" }));
    found.set(id, {
      ...summary,
      row,
      callerIds: [callerId, ...(caller?.callerIds ?? [])],
      isContinued,
    });
  }
  return found;
}

function forChildren(repair: Repair): Repair {
  return repair.kind === "retried" ? repair : { kind: "retried" };
}

/** @param childId of a run below the repaired one that goes on */
async function summaryOf(
  tx: Transaction,
  { id, state, generation }: Row,
  repair: Repair,
  childId?: string,
): Promise<Summary> {
  const history = await historyOf(tx, id);
  const named = "name" in repair ? history.steps.get(repair.name ?? "") : undefined;
  const plan = new RepairPlan(history, {
    ...requestOf(repair, named, state.function, childId),
    isAll: state.function?.isOutdated,
  });
  if (childId !== undefined) plan.requireConsistent();
  const calls = new Map<string | undefined, boolean>(
    state.function?.continued?.map(([, calledId]) => [calledId, true]),
  );
  for (const step of plan.discarded) {
    const isSettled = step === named || plan.decisions.get(step)?.answer === "happened";
    if (step.kind === "workflow") calls.set(step.workId, !isSettled && !plan.hasNewKey(step));
  }
  const asked = questionsOf(plan, (name, round) =>
    stepKeyOf({ id, generation, steps: history.steps }, name, round),
  );
  return {
    hasReaction: plan.hasReaction,
    isPlain: plan.tolerance !== undefined,
    questions: asked.map((one) => ({ ...one, step: nameInChild(one.step, id) })),
    decisions: [...new Set(plan.decisions.values())],
    calls,
  };
}

async function handDown(
  tx: Transaction,
  { id, state }: Row,
  { decisions, isPlain }: Summary,
  hasOuterReaction: boolean,
): Promise<void> {
  if (decisions.length === 0 && !isPlain) return;
  await valuesOwn(
    tx,
    decisions.map(({ result: input }) => ({ id, input })),
  );
  const own = { ...state.function, fromParent: { decisions, hasOuterReaction, isPlain } };
  await runFinishedStateSet(tx, id, JSON.stringify({ ...state, function: own }));
}

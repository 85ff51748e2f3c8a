/** Reads the tree of runs around a repaired one: the surveys of the runs above it, below it and beside it. */
import assert from "node:assert/strict";

import type { Transaction } from "../../../db/transaction.ts";
import { failureHookUnfinished } from "../../../engine/failure-hooks/store/failure-hook.ts";
import { isGraph } from "../../decisions/transactions/deciders/choose-decider.ts";
import { unpackStep } from "../../definitions/domain/program.ts";
import { surveyFunction } from "../../functions/domain/function-survey.ts";
import { compensationOf, resetsOf, stepsOf } from "../../functions/domain/history.ts";
import { leftoversOf } from "../../functions/domain/repairs.ts";
import { recordListForDecider } from "../../functions/store/function-record.ts";
import { waitsForEnd, waitsForFork } from "../../graphs/domain/commands.ts";
import { hasLeftovers } from "../../graphs/domain/compensate.ts";
import { GraphRun } from "../../graphs/domain/graph-run.ts";
import { surveyGraph } from "../../graphs/domain/graph-survey.ts";
import {
  hasReacted,
  isEffect,
  type Survey,
  type SurveyedStep,
} from "../../repair-rules/domain/survey.ts";
import type { RunTree, TreeRun } from "../../repair-rules/domain/tree-steps.ts";
import { RefusedChange } from "../../runs/domain/decision.ts";
import { readState, type Repair } from "../../runs/domain/run-state.ts";
import {
  repairedChildList,
  repairedRunRead,
  runLiveAmong,
  type RepairedChildRow,
  type RepairedRunRow,
} from "../../runs/store/repaired-run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { mapChildren } from "./map-children.ts";

/** The most runs below or beside the repaired one that a plan reads. One question stands for the further children of a step. */
const RUNS_MAX = 1_000;

const RETRY = { kind: "retried" } as const;

export interface ReadRun extends TreeRun {
  readonly row: RepairedRunRow;
  /** For a run above the repaired one: the child that leads there. */
  readonly pathChild?: RepairedRunRow | undefined;
}

export interface ReadTree extends RunTree {
  readonly runs: readonly ReadRun[];
}

/**
 * @param repair undefined for a restart
 * @returns undefined if the repair has no questions: its run is translated or interpreted, or it only finishes compensations
 * @throws RefusedChange if the facts are still changing
 */
export async function readTree(
  tx: Transaction,
  dependencies: RunDependencies,
  id: string,
  repair: Repair | undefined,
): Promise<ReadTree | undefined> {
  const reader = new TreeReader(tx, dependencies);
  const row = await repairedRunRead(tx, id);
  assert(row !== undefined, "the repaired run is locked");
  const survey = await reader.survey(row, repair, true);
  if (survey === undefined) return undefined;
  const top = reader.add(row, survey, true);

  const above: ReadRun[] = [];
  let isUnknown = false;
  for (let child = top; child.row.parent_id !== null;) {
    const parent = await repairedRunRead(tx, child.row.parent_id);
    const isInvolved = child.isInvolved && child.row.is_parent_told;
    const own = parent && (await reader.survey(parent, isInvolved ? RETRY : undefined, false));
    isUnknown ||= parent === undefined;
    if (parent === undefined || own === undefined) break;
    const { row: pathChild } = child;
    const path = own.steps.find((step) => leadsTo(step, pathChild));
    // A parent that has gone on without the child may have done anything since.
    isUnknown ||=
      isInvolved &&
      !path?.children?.isContinued &&
      !(path?.children?.isFanOut && path.state === "running");
    const steps = own.steps.filter((step) => step !== path || step.children?.isFanOut === true);
    above.push((child = reader.add(parent, { ...own, steps }, isInvolved, pathChild)));
  }

  // The children that the repair continues come first, so that the bound leaves out the others.
  await reader.expand([top, ...above], { isAll: false, countsSiblings: false });
  const involved = reader.runs.filter(({ isInvolved }) => isInvolved);
  isUnknown ||=
    reader.isCutOff ||
    involved.some(
      ({ row: { state, is_old: isOld }, survey: own }) =>
        own.hasFailure && (isOld || own.isUnknown === true || hasReacted(state)),
    );
  // An item that has started a step after its own failure can have reversed only its own work and that of the runs above it.
  const hasGoneOn = involved.some(
    ({ row: own, survey: { steps } }) =>
      hasWorkBesideItems(steps) ||
      ((own.parent_branch === null || steps.some(isFanOut)) &&
        steps.some((step) => step.isLate === true && isEffect(step))),
  );
  const isRetry = repair?.kind === "retried" || repair?.kind === "redriven";
  let countsSiblings = isUnknown || hasGoneOn || !isRetry;
  await reader.expand([top, ...above], { isAll: true, countsSiblings });
  // The hook of a child whose failure was tolerated can refund at any time, also after the failure that is repaired.
  if (!isUnknown && reader.runs.some(({ row: { state } }) => hasReacted(state))) {
    [isUnknown, countsSiblings] = [true, true];
    await reader.expand([top, ...above], { isAll: true, countsSiblings });
  }
  await requireReactionsEnded(tx, reader.runs);
  return { top, above, isUnknown, countsSiblings, runs: reader.runs };
}

function isFanOut({ children, isSibling }: SurveyedStep): boolean {
  return children?.isFanOut === true || isSibling === true;
}

/** A step that has started beside an unfinished fan-out may have refunded one item before another one failed. */
function hasWorkBesideItems(steps: readonly SurveyedStep[]): boolean {
  const began = steps
    .filter((step) => step.isPartial === true && isFanOut(step))
    .reduce((least, { order = 0 }) => Math.min(least, order), Infinity);
  return steps.some((step) => isEffect(step) && (step.order ?? 0) > began);
}

/** The answers about a run would be out of date as soon as its hook has refunded. @throws RefusedChange */
async function requireReactionsEnded(tx: Transaction, runs: readonly ReadRun[]): Promise<void> {
  const jobIds = runs.flatMap(({ row }) => row.state.hookedJobIds ?? []);
  const runIds = runs.flatMap(({ row }) => row.state.followerId ?? []);
  const hook = jobIds.length === 0 ? undefined : await failureHookUnfinished(tx, jobIds);
  const runId = runIds.length === 0 ? undefined : await runLiveAmong(tx, runIds);
  if ((hook ?? runId) === undefined) return;
  const what = hook
    ? `A failure hook${hook.id ? `, job ${hook.id},` : ""}`
    : `The onFailure run ${runId}`;
  throw new RefusedChange(
    `${what} has not ended, and may still reverse an effect. Wait for its end, or cancel it.`,
  );
}

function leadsTo({ children }: SurveyedStep, child: RepairedRunRow): boolean {
  const { placeId = null, key = null } = child.state;
  const stored = { id: child.id, parent_step: child.parent_step ?? 0, place_id: placeId, key };
  return children !== undefined && belongsTo(children, stored);
}

function belongsTo(
  { where, isCurrent }: NonNullable<SurveyedStep["children"]>,
  child: Omit<RepairedChildRow, "outcome">,
): boolean {
  return (
    ("id" in where || where.steps.includes(unpackStep(child.parent_step).step)) && isCurrent(child)
  );
}

interface Reach {
  /** False: only the steps that the repair continues or discards. */
  readonly isAll: boolean;
  readonly countsSiblings: boolean;
}

class TreeReader {
  readonly runs: ReadRun[] = [];
  /** The bound has left out a run that the repair continues. */
  isCutOff = false;
  readonly #tx: Transaction;
  readonly #dependencies: RunDependencies;
  readonly #byId = new Map<string, ReadRun>();
  #room = RUNS_MAX;

  constructor(tx: Transaction, dependencies: RunDependencies) {
    [this.#tx, this.#dependencies] = [tx, dependencies];
  }

  add(
    row: RepairedRunRow,
    survey: Survey,
    isInvolved: boolean,
    pathChild?: RepairedRunRow,
  ): ReadRun {
    const { id, outcome, state } = row;
    const run = {
      id,
      row,
      survey,
      outcome,
      isInvolved,
      pathChild,
      answers: state.answers ?? [],
      below: new Map(),
    };
    this.runs.push(run);
    this.#byId.set(id, run);
    return run;
  }

  /**
   * @param repair the run's own repair. Without one, the run may be in any state, and is described as for a retry.
   * @returns undefined for a translated or interpreted run, and for a repaired run that only finishes its compensations
   */
  async survey(
    row: RepairedRunRow,
    repair: Repair | undefined,
    isTop: boolean,
  ): Promise<Survey | undefined> {
    const { id, generation, state } = row;
    const program = await this.#dependencies.programs.get(this.#tx, row.program_id);
    const mayBeExempt = isTop && repair !== undefined;
    if (program.isFunction === true) {
      const records = await recordListForDecider(this.#tx, id);
      const facts = { id, generation, steps: stepsOf(records), resets: resetsOf(records) };
      const { name = "" } = repair !== undefined && "name" in repair ? repair : {};
      const compensates = state.isClosed === true && leftoversOf(facts).length > 0;
      if (mayBeExempt && (compensates || name.endsWith(compensationOf("")))) return undefined;
      return surveyFunction(facts, state, { [repair?.kind ?? ""]: facts.steps.get(name) });
    }
    const dialect = this.#dependencies.dialectOf(program);
    if (!isGraph(state, program) || dialect.isRepairPlain) return undefined;
    const run = new GraphRun(program, { id, dialect }, readState(state, program));
    // The jobs that are being cancelled can still succeed, a running compensation can still succeed or fail, and the steps in `finally` are
    // still to come. A repair that waited for them could meet questions that its caller is no longer there to answer.
    if (repair !== undefined && (waitsForEnd(run, repair) || waitsForFork(run, repair)))
      throw new RefusedChange(`Run ${id} is still stopping. Wait for its end, and repair it then.`);
    if (mayBeExempt && hasLeftovers(state)) return undefined;
    return surveyGraph(run, repair ?? RETRY);
  }

  /** Reads the children of these runs, and so on downwards. */
  async expand(runs: readonly ReadRun[], reach: Reach): Promise<void> {
    for (let level = runs; level.length > 0;)
      level = (await mapChildren(level, (run) => this.#readChildren(run, reach))).flat();
  }

  async #readChildren(run: ReadRun, { isAll, countsSiblings }: Reach): Promise<readonly ReadRun[]> {
    const { pathChild } = run;
    const wanted = run.survey.steps.flatMap((step) => {
      const { children } = step;
      const isInvolved = run.isInvolved && (children?.isContinued === true || step.isDiscarded);
      if (children === undefined || !(isAll || isInvolved)) return [];
      const isPath = pathChild !== undefined && leadsTo(step, pathChild);
      const isRetried =
        isPath || (children.isContinued && !step.isDiscarded && step.isLate !== true);
      const skipsSiblings = children.isFanOut && isRetried && !countsSiblings;
      if (isPath && skipsSiblings) run.below.set(step, { runs: [], rest: "siblings" });
      return isPath && skipsSiblings
        ? []
        : { step, children, skipsSiblings, isInvolved: isInvolved && !isPath };
    });
    if (wanted.length === 0) return [];
    const numbers = (skips: boolean): number[] =>
      wanted.flatMap(({ children: { where }, skipsSiblings }) =>
        "steps" in where && skipsSiblings === skips ? where.steps : [],
      );
    const ids = wanted.flatMap(({ children: { where } }) => ("id" in where ? where.id : []));
    const rows = await repairedChildList(this.#tx, run.id, {
      ids,
      steps: numbers(false),
      failedSteps: numbers(true),
    });
    const byId = new Map(rows.map((row) => [row.id, row]));
    const found = await mapChildren(
      wanted,
      async ({ step, children, skipsSiblings, isInvolved }) => {
        const near = "id" in children.where ? [byId.get(children.where.id) ?? []].flat() : rows;
        // If retention has deleted a child, the step has started another one under the same key. Only the latest counts.
        const current = new Map(
          near
            .filter((row) => belongsTo(children, row))
            .map((row) => [row.place_id ?? row.id, row]),
        );
        const others = [...current.values()].filter(({ id }) => id !== pathChild?.id);
        const read = await mapChildren(others, (row) => this.#readChild(row.id, isInvolved));
        const runs = read.filter((one) => one !== undefined);
        const isWhole =
          runs.length === others.length && (skipsSiblings || current.size >= children.count);
        run.below.set(step, {
          runs,
          rest: isWhole ? (skipsSiblings ? "siblings" : "none") : "unread",
        });
        return runs;
      },
    );
    return found.flat();
  }

  async #readChild(id: string, isInvolved: boolean): Promise<ReadRun | undefined> {
    const known = this.#byId.get(id);
    if (known !== undefined) return known;
    this.#room -= 1;
    this.isCutOff ||= this.#room < 0 && isInvolved;
    const row = this.#room < 0 ? undefined : await repairedRunRead(this.#tx, id);
    const survey = row && (await this.survey(row, undefined, false));
    return row && survey && this.add(row, survey, isInvolved && row.outcome !== null);
  }
}

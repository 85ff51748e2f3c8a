/** Decides about one locked run: gives the decider the values that it asks for, and the ends of children that cannot start. */
import { setImmediate as nextTurn } from "node:timers/promises";

import { RUN_STATE_CHARACTERS_MAX } from "../../base/limits.ts";
import type { Transaction } from "../../db/transaction.ts";
import type { JobError } from "../../engine/domain/job.ts";
import { decide, decideBroken } from "../domain/decide.ts";
import type { Happening, RunEnd } from "../domain/decision.ts";
import type { DialectFacts } from "../domain/dialect.ts";
import { readState, writeState } from "../domain/run-state.ts";
import { runValueSave } from "../store/run-value.ts";
import { startChildren, startFollower } from "./child-runs.ts";
import { interpreterOf, interpretRun } from "./interpret-run.ts";
import { ValueReader } from "./read-values.ts";
import type { BatchBudget, Children, DecidedRun, RunParts, Writes } from "./run-parts.ts";
import { decideFunctionRun } from "./decide-function-run.ts";

/** What the runs of one transaction share. */
export function batchBudget(): BatchBudget {
  return { characters: 4 * 1024 * 1024, changes: 2_000, ms: 100 };
}

/** What each run gets when that is used up, so that small runs never wait for large ones. */
const RUN_BUDGET_MIN = { characters: 256 * 1024, changes: 100, ms: 10 };

/** @param batch is reduced by what the run spends. @throws RefusedChange, UnchangedRun */
export async function decideRun(
  tx: Transaction,
  parts: RunParts,
  run: Pick<DecidedRun, "row" | "program">,
  happenings: readonly Happening[],
  batch: BatchBudget,
): Promise<DecidedRun> {
  const budget = {
    characters: Math.max(batch.characters, RUN_BUDGET_MIN.characters),
    changes: Math.max(batch.changes, RUN_BUDGET_MIN.changes),
    ms: Math.max(batch.ms, RUN_BUDGET_MIN.ms),
  };
  const given = { ...budget };
  const interpreter = await interpreterOf(tx, parts, run.row, run.program);
  const decideOwn = run.program.isFunction === true ? decideFunctionRun : decideSteps;
  const decided = await (interpreter === undefined
    ? decideOwn(tx, parts, run, happenings, budget)
    : interpretRun(tx, { ...parts, interpreter }, run, happenings, budget));
  batch.characters -= given.characters - budget.characters;
  batch.changes -= given.changes - budget.changes;
  batch.ms -= given.ms - budget.ms;
  const stateText = writeState(decided.state);
  if (stateText.length > RUN_STATE_CHARACTERS_MAX) {
    throw new Error(`the state of a run must be at most ${RUN_STATE_CHARACTERS_MAX} characters`);
  }
  return Object.assign(decided, { stateText });
}

/** @param budget is reduced by what the run spends */
async function decideSteps(
  tx: Transaction,
  parts: RunParts,
  { row, program }: Pick<DecidedRun, "row" | "program">,
  happenings: readonly Happening[],
  budget: BatchBudget,
): Promise<Omit<DecidedRun, "stateText">> {
  let sinceMs = 0;
  const facts = factsOf(parts, row, {
    dialect: parts.dialectOf(program),
    budget,
    isOutOfTime: () => performance.now() - sinceMs > budget.ms,
  });
  let values = new ValueReader(row, parts.values);
  const decided: Writes[] = [];
  const children: Children = { started: [], adopted: [], timers: [] };
  let state = readState(row.state, program);
  let end: RunEnd | undefined;
  let plan: DecidedRun["plan"];
  const hadEnded =
    state.resolving !== undefined ||
    (state.isClosed === true && happenings[0]?.kind === "resolved");
  for (let next = happenings; next.length > 0;) {
    sinceMs = performance.now();
    const answer = decide(program, facts, state, next, values.known);
    const tookMs = performance.now() - sinceMs;
    if (tookMs > RUN_BUDGET_MIN.ms) await nextTurn();
    if (answer.kind === "needs") {
      await values.read(tx, answer.values);
      continue;
    }
    ({ state, end } = answer);
    plan ??= answer.plan;
    budget.characters -= answer.spent.characters;
    budget.changes -= answer.spent.changes;
    budget.ms -= tookMs;
    next =
      answer.runs.length === 0 ? [] : await startChildren(tx, parts, row, answer.runs, children);
    if (next.length === 0 || answer.values.length === 0) {
      decided.push(answer);
      continue;
    }
    // The next decision reads them from their rows.
    await runValueSave(
      tx,
      answer.values.map((value) => ({ ...value, runId: row.id })),
    );
    values = new ValueReader(row, parts.values);
    decided.push({ ...answer, values: [] });
  }
  if (end !== undefined && !hadEnded) await startFollower(tx, parts, row, program, end, children);
  return { row, program, decided, children, state, end, plan };
}

/** The state and the end of a graph's run that ends without a decision. */
export async function breakSteps(
  tx: Transaction,
  parts: RunParts,
  { row, program }: Pick<DecidedRun, "row" | "program">,
  error: JobError,
): Promise<Pick<DecidedRun, "state" | "end">> {
  const facts = factsOf(parts, row, { dialect: parts.dialectOf(program), budget: RUN_BUDGET_MIN });
  const values = new ValueReader(row, parts.values);
  for (;;) {
    const answer = decideBroken(program, facts, readState(row.state, program), error, values.known);
    if (answer.kind === "decided") return answer;
    await values.read(tx, answer.values);
  }
}

function factsOf(
  parts: RunParts,
  row: DecidedRun["row"],
  { dialect, budget, isOutOfTime }: Pick<DialectFacts, "dialect" | "budget" | "isOutOfTime">,
): DialectFacts {
  return {
    id: row.id,
    input: row.input ?? undefined,
    correlationId: row.correlation_id ?? undefined,
    startedMs: row.started_ms,
    nowMs: row.now_ms,
    isPaused: row.is_paused,
    isWaiting: row.is_waiting,
    payloadBytesMax: parts.payloadBytesMax,
    dialect,
    budget,
    isOutOfTime,
    accepts: (problem) => parts.untidy.accepts(`Workflow ${JSON.stringify(row.workflow)}`, problem),
    approvalUrl: (step, executions) =>
      parts.links.placeholder(
        { runId: row.id, step, executions, generation: row.generation },
        row.now_ms,
      ),
  };
}

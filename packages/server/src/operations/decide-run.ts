/** Decides about one locked run: gives the decider the values that it asks for, and the ends of children that cannot start. */
import { setImmediate as nextTurn } from "node:timers/promises";

import { RUN_STATE_CHARACTERS_MAX } from "../domain/limits.ts";
import { decide } from "../domain/workflow/decide.ts";
import type { Budget, Decided, Happening, RunEnd } from "../domain/workflow/decision.ts";
import type { DialectFacts } from "../domain/workflow/dialect.ts";
import type { Program } from "../domain/workflow/program.ts";
import { readState, writeState, type RunState } from "../domain/workflow/run-state.ts";
import type { RunRow } from "../store/run.ts";
import { runValueSave } from "../store/run-value.ts";
import type { Transaction } from "../store/transaction.ts";
import { startChildren, startFollower, type Children } from "./child-runs.ts";
import { ValueReader } from "./read-values.ts";
import type { RunParts } from "./run-parts.ts";

/** What the runs of one transaction share: about 50 ms of work. */
const BATCH_BUDGET: Budget = { characters: 4 * 1024 * 1024, changes: 2_000 };
/** What each run gets when that is used up, so that small runs never wait for large ones. */
const RUN_BUDGET_MIN: Budget = { characters: 256 * 1024, changes: 100 };

export type BatchBudget = { -readonly [Name in keyof Budget]: number };

export function batchBudget(): BatchBudget {
  return { ...BATCH_BUDGET };
}

type Writes = Pick<Decided, "jobs" | "timers" | "values" | "stopped" | "changes" | "awaited">;

/** A run with what was decided about it. */
export interface DecidedRun {
  readonly row: RunRow;
  readonly program: Program;
  readonly decided: readonly Writes[];
  readonly children: Children;
  readonly state: RunState;
  /** The same as text. */
  readonly stateText: string;
  readonly end: RunEnd | undefined;
}

/** @param batch is reduced by what the run spends. @throws RefusedChange, UnchangedRun */
export async function decideRun(
  tx: Transaction,
  parts: RunParts,
  { row, program }: Pick<DecidedRun, "row" | "program">,
  happenings: readonly Happening[],
  batch: BatchBudget,
): Promise<DecidedRun> {
  const budget = {
    characters: Math.max(batch.characters, RUN_BUDGET_MIN.characters),
    changes: Math.max(batch.changes, RUN_BUDGET_MIN.changes),
  };
  const facts: DialectFacts = {
    id: row.id,
    input: row.input ?? undefined,
    correlationId: row.correlation_id ?? undefined,
    startedMs: row.started_ms,
    nowMs: row.now_ms,
    isPaused: row.is_paused,
    isWaiting: row.is_waiting,
    payloadBytesMax: parts.payloadBytesMax,
    dialect: parts.dialectOf(program),
    budget,
    approvalUrl: (step) => parts.approvalUrl(row.id, step, row.now_ms),
  };
  let values = new ValueReader(row, parts.values);
  const decided: Writes[] = [];
  const children: Children = { started: [], adopted: [], timers: [] };
  let state = readState(row.state, program);
  let end: RunEnd | undefined;
  for (let next = happenings; next.length > 0;) {
    const answer = decide(program, facts, state, next, values.known);
    if (answer.kind === "needs") {
      await values.read(tx, answer.values);
      continue;
    }
    ({ state, end } = answer);
    for (const left of [budget, batch]) {
      left.characters -= answer.spent.characters;
      left.changes -= answer.spent.changes;
    }
    if (answer.spent.characters > RUN_BUDGET_MIN.characters) await nextTurn();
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
  const stateText = writeState(state);
  if (stateText.length > RUN_STATE_CHARACTERS_MAX) {
    throw new Error(`the state of a run must be at most ${RUN_STATE_CHARACTERS_MAX} characters`);
  }
  if (end !== undefined) await startFollower(tx, parts, row, program, end, children);
  return { row, program, decided, children, state, stateText, end };
}

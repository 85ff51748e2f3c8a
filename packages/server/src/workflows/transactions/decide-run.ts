/** Decides about one locked run: gives the decider the values that it asks for, and the ends of children that cannot start. */
import { setImmediate as nextTurn } from "node:timers/promises";

import { RUN_STATE_CHARACTERS_MAX } from "../../base/limits.ts";
import type { Transaction } from "../../db/transaction.ts";
import { decide } from "../domain/decide.ts";
import type { Decided, Happening, RunEnd } from "../domain/decision.ts";
import type { DialectFacts } from "../domain/dialect.ts";
import type { Program } from "../domain/program.ts";
import { readState, writeState, type RunState } from "../domain/run-state.ts";
import { runValueSave } from "../store/run-value.ts";
import type { RunRow } from "../store/run.ts";
import { startChildren, startFollower, type Children } from "./child-runs.ts";
import { ValueReader } from "./read-values.ts";
import type { RunParts } from "./run-parts.ts";

/** `ms` counts the time in the decider. */
export interface BatchBudget {
  characters: number;
  changes: number;
  ms: number;
}

/** What the runs of one transaction share. */
export function batchBudget(): BatchBudget {
  return { characters: 4 * 1024 * 1024, changes: 2_000, ms: 100 };
}

/** What each run gets when that is used up, so that small runs never wait for large ones. */
const RUN_BUDGET_MIN = { characters: 256 * 1024, changes: 100, ms: 10 };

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
    ms: Math.max(batch.ms, RUN_BUDGET_MIN.ms),
  };
  let sinceMs = 0;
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
    isOutOfTime: () => performance.now() - sinceMs > budget.ms,
    approvalUrl: (step, executions) =>
      parts.links.placeholder(
        { runId: row.id, step, executions, generation: row.generation },
        row.now_ms,
      ),
  };
  let values = new ValueReader(row, parts.values);
  const decided: Writes[] = [];
  const children: Children = { started: [], adopted: [], timers: [] };
  let state = readState(row.state, program);
  let end: RunEnd | undefined;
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
    for (const left of [budget, batch]) {
      left.characters -= answer.spent.characters;
      left.changes -= answer.spent.changes;
      left.ms -= tookMs;
    }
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

/**
 * The decider of interpreted runs. It gives the interpreter the run's journal and a `LockedRunHost`, and turns what the interpreter has
 * done into the writes that all runs share.
 */
import assert from "node:assert/strict";

import { begin } from "../../../graphs/domain/begin.ts";
import type { RunEnd, StartedTimer } from "../../../runs/domain/decision.ts";
import { withoutOpaque } from "../../../runs/domain/opaque-input.ts";
import { readState } from "../../../runs/domain/run-state.ts";
import type { Decider } from "./decider.ts";
import { GRAPH_STEPS } from "./graph-steps.ts";
import { LockedRunHost } from "./run-host.ts";

export const INTERPRETER_DECIDER: Decider = {
  // Baton's own views show the outline.
  ...GRAPH_STEPS,
  hasJournal: true,
  reopensParent: () => true,
  breakOff: async () => undefined,

  async decide(tx, dependencies, { row, program }, events, budget) {
    assert(dependencies.interpreter !== undefined);
    // A run that was broken off has an `ending`, which must not outlast its retry.
    const { ending: _ending, isClosing: _isClosing, ...state } = readState(row.state, program);
    const journal = await dependencies.journals.take(tx, row);
    const untilMs = performance.now() + budget.ms;
    const spend = (changes: number): boolean => {
      budget.changes -= changes;
      return budget.changes <= 0 || performance.now() > untilMs;
    };
    const host = new LockedRunHost(tx, dependencies, { row, program, state, journal, spend });
    const timers: StartedTimer[] = [];
    const { started_ms: startedMs, now_ms: nowMs, is_waiting: isWaiting } = row;
    const facts = { startedMs, nowMs, isWaiting, isPaused: row.is_paused };
    // `begin` starts the run if it is due, and filters out the events that do not apply to a run that has not started.
    const applying = events.filter(
      (event) => state.isStarted === true || begin({ state, facts, timers }, event),
    );
    const end: RunEnd | undefined = await dependencies.interpreter.decide(
      host,
      applying.map(withoutOpaque),
    );
    budget.ms = untilMs - performance.now();
    // `journal.wakeMs` is the time of a timer that is set already. An ordinary end clears it, but `breakRuns` leaves it, and deletes the
    // timer. If the retry of such a run trusted a time that is still ahead, it would set no timer, and a timeout would not wake the run.
    const isRevived = events.some(({ kind }) => kind === "retried" || kind === "continued");
    const setMs = isRevived ? undefined : row.state.journal?.wakeMs;
    const wakeMs = end === undefined ? host.setTimer(setMs) : undefined;
    const written = { runId: row.id, ...journal.takeChanges() };
    const stamp = dependencies.journals.keep(host.row, program, journal, end !== undefined);
    return {
      row: host.row,
      program,
      decided: [{ jobs: [], timers, values: [], stopped: [], changes: host.changes, awaited: [] }],
      children: host.children,
      interpreted: {
        journal: written,
        jobs: [...host.jobsToInsert.values()],
        cancelledJobIds: host.jobsToCancel,
      },
      state: {
        ...state,
        ...(timers.length > 0 && { hasTimers: true }),
        steps: host.steps.toString(),
        journal: { stamp, wakeMs, memo: host.memo ?? {} },
      },
      end,
    };
  },
};

/** What a run event does to a run that has not started, because it is delayed, paused, or waiting for its limit. */
import {
  RefusedChange,
  type RunEvent,
  type RunFacts,
  type StartedTimer,
} from "../../runs/domain/decision.ts";
import { startsAtMs, type RunState } from "../../runs/domain/run-state.ts";

export interface UnstartedRun {
  readonly state: RunState;
  readonly facts: Pick<RunFacts, "startedMs" | "nowMs" | "isWaiting" | "isPaused">;
  readonly timers: StartedTimer[];
}

/**
 * Starts the run if nothing keeps it waiting, and otherwise sets the timer for its delay. A signal always applies, so that it is buffered.
 *
 * @param onStart called when the run starts, unless it only starts in order to end at once
 * @returns whether the caller must apply the event
 * @throws RefusedChange
 */
export function begin(
  { state, facts, timers }: UnstartedRun,
  { kind }: RunEvent,
  onStart?: () => void,
): boolean {
  const dueMs = startsAtMs(state, facts.startedMs) ?? 0;
  if (kind === "cancelled" || kind === "broken") {
    // Nothing has run, so there is nothing to clean up.
    state.isStarted = true;
    state.isForced = true;
  } else if (dueMs <= facts.nowMs && !facts.isWaiting && !facts.isPaused) {
    state.isStarted = true;
    delete state.delay;
    onStart?.();
  } else if (kind === "rerun" || kind === "skipped" || kind === "commanded") {
    throw new RefusedChange("The run has not started yet.");
  } else if (dueMs > facts.nowMs && kind !== "signalled" && timers.length === 0) {
    timers.push({ step: 0, what: "wake", dueMs });
  }
  return state.isStarted === true || kind === "signalled";
}

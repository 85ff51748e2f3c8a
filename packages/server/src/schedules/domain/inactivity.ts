/** What becomes of a schedule that has left the code, and of its ticks when it returns. See docs/deployment-reference.md#missed-ticks. */
import { RESTART_MS_MAX } from "../../engine/deployments/domain/manifest.ts";
import { advanceSchedule, type Advance, type AdvancingSchedule } from "./advance-schedule.ts";

/** A schedule that release 0.4 has made inactive is recognised by this reason, so never change it. */
export const UNDECLARED_PAUSE = { by: "baton", reason: "The running code does not declare it." };

/** The ledger's reason for the ticks that an inactive schedule has missed. */
export const INACTIVE_REASON = "inactive";

/** How long such ticks are listed as a risk. */
export const GAP_DAYS = 7;

export interface Departure {
  /** Older code has displaced the schedule, and nothing has replaced it. */
  readonly mayBeRestart: boolean;
  /** The name of a schedule that may be doing the same work. */
  readonly replacement?: string | undefined;
}

export interface Inactivity extends Departure {
  readonly sinceMs: number;
  /** An operator's pause that has an end. Left in place, it would resume the schedule while that is inactive. */
  readonly pause?: TimedPause | undefined;
}

export interface TimedPause {
  readonly by: string;
  readonly reason: string | undefined;
  readonly untilMs: number;
}

/**
 * Decides about the ticks of the time in which a schedule was inactive. After a restart, its `catchUp` applies, as after an outage.
 * Otherwise no tick runs unasked: the schedule was removed on purpose, or another one may have done its work.
 *
 * @param inactivity its pause, if any, has ended
 */
export function advanceReturning(
  schedule: AdvancingSchedule,
  { mayBeRestart, sinceMs, pause }: Inactivity,
): Advance {
  const { nowMs } = schedule;
  const paused = pause && advanceSchedule({ ...schedule, isPaused: true, nowMs: pause.untilMs });
  const state = paused?.state ?? schedule.state;
  const isRestart = mayBeRestart && nowMs - sinceMs < RESTART_MS_MAX;
  const missed = isRestart ? undefined : advanceSchedule({ ...schedule, state, isPaused: true });
  const next = advanceSchedule({ ...schedule, state: missed?.state ?? state, isPaused: false });
  const entries = [...(missed?.entries ?? []), ...next.entries].map((entry) =>
    entry.outcome === "skipped" && ["paused", "missed"].includes(entry.reason)
      ? { ...entry, reason: INACTIVE_REASON }
      : entry,
  );
  return { ...next, entries: [...(paused?.entries ?? []), ...entries] };
}

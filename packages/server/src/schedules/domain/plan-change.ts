import { compileRule } from "./compile-rule.ts";
import type { CustomKinds } from "./custom-ticks.ts";
import type { Calendar, ScheduleRule } from "./rule.ts";
import type { Tick } from "./tick.ts";

/** What an edit does to the ticks of a range. */
export interface ChangePlan {
  readonly removed: readonly Tick[];
  readonly added: readonly Tick[];
  /** As the new rule has them: their place in the spread window may differ. */
  readonly kept: readonly Tick[];
  /** The plan is complete up to this instant: the end of the range, unless `limit` ticks were reached before. */
  readonly untilMs: number;
}

export interface PlannedEdit {
  readonly oldRule: ScheduleRule;
  readonly newRule: ScheduleRule;
  /** Those that either rule names. */
  readonly calendars: readonly Calendar[];
  readonly seed: string;
  readonly kinds?: CustomKinds;
  readonly fromMs: number;
  readonly toMs: number;
  /** Ticks in the plan, all three kinds together. */
  readonly limit: number;
}

/** Compares the ticks of two rules from `fromMs` on and before `toMs`, by their nominal instants. */
export function planChange(edit: PlannedEdit): ChangePlan {
  const { calendars, seed, kinds, fromMs, toMs, limit } = edit;
  const before = compileRule(edit.oldRule, calendars, seed, kinds).between(fromMs, toMs, limit + 1);
  const after = compileRule(edit.newRule, calendars, seed, kinds).between(fromMs, toMs, limit + 1);
  const planned = new Map<number, { tick: Tick; kind: "removed" | "added" | "kept" }>();
  for (const tick of before) planned.set(tick.nominalMs, { tick, kind: "removed" });
  for (const tick of after) {
    const kind = planned.has(tick.nominalMs) ? "kept" : "added";
    planned.set(tick.nominalMs, { tick, kind });
  }
  const ordered = [...planned.values()].sort((a, b) => a.tick.nominalMs - b.tick.nominalMs);
  const first = ordered.slice(0, limit);
  const ofKind = (kind: "removed" | "added" | "kept"): readonly Tick[] =>
    first.filter((entry) => entry.kind === kind).map(({ tick }) => tick);
  return {
    removed: ofKind("removed"),
    added: ofKind("added"),
    kept: ofKind("kept"),
    untilMs: ordered[limit]?.tick.nominalMs ?? toMs,
  };
}

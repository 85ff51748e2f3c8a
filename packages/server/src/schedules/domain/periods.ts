/**
 * Where the period of a tick begins: `${tick.intervalStart}`.
 *
 * Usually that is the rule's previous tick. After a change of the rule or of a calendar, the new rule names past ticks that never
 * existed. A period that began at one of those would bill some time twice, or never. So each change records where the periods stand.
 */
import type { ScheduleState } from "./advance-schedule.ts";
import type { CompiledRule } from "./compile-rule.ts";

/** What the latest change has left for the ticks around it. */
export interface RuleChange {
  /** The new rule decides about the ticks after this instant. */
  readonly afterMs: number;
  /** The last tick before the change, at which the first period of the new rule begins. */
  readonly periodEndMs: number;
  /** By their nominal times, where the periods of the ticks begin that were buffered at the change. */
  readonly buffered: Readonly<Record<number, number | null>>;
}

export interface Periods {
  readonly compiled: CompiledRule;
  readonly change: RuleChange | undefined;
}

/** @returns undefined if there is no earlier tick */
export function periodStartOf(
  { compiled, change }: Periods,
  nominalMs: number,
): number | undefined {
  const recordedMs = change?.buffered[nominalMs];
  if (recordedMs !== undefined) return recordedMs ?? undefined;
  const previousMs = compiled.previous(nominalMs)?.nominalMs;
  const isFirstOfRule =
    change !== undefined && nominalMs > change.afterMs && (previousMs ?? 0) <= change.afterMs;
  return isFirstOfRule ? change.periodEndMs : previousMs;
}

/**
 * @param before the periods of the rule that ends
 * @param state has the last tick that the rule which ends has decided about
 * @returns undefined for a schedule that has run nothing: it has no period to continue
 */
export function ruleChangeOf(
  before: Periods,
  state: ScheduleState,
  afterMs: number,
): RuleChange | undefined {
  if (state.firedMs === undefined) return undefined;
  const periodEndMs = periodStartOf(before, state.handledMs + 1);
  if (periodEndMs === undefined) return undefined;
  const buffered = state.buffered.map((ms) => [ms, periodStartOf(before, ms) ?? null] as const);
  return { afterMs, periodEndMs, buffered: Object.fromEntries(buffered) };
}

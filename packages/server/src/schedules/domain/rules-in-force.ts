/** The ticks of a past range, by the rules that were in force then. */
import type { CompiledRule, TickCount } from "./compile-rule.ts";
import type { ScheduleRule } from "./rule.ts";
import type { Tick } from "./tick.ts";

/** A rule and until when it was in force; the present one has no end. */
export interface PastRule {
  readonly untilMs: number;
  readonly rule: ScheduleRule;
}

export interface PastTick extends Tick {
  /** The tick before it, which can be the last one of an earlier rule. */
  readonly intervalStartMs: number | undefined;
}

export interface TimeRange {
  readonly fromMs: number;
  /** Exclusive. */
  readonly toMs: number;
}

export class RulesInForce {
  readonly #rules: readonly PastRule[];
  readonly #compile: (rule: ScheduleRule) => CompiledRule;

  /** @param rules the oldest first; it also applies to the time before the schedule existed */
  constructor(rules: readonly PastRule[], compile: (rule: ScheduleRule) => CompiledRule) {
    this.#rules = rules;
    // A backfill counts the ticks of many short ranges, so each rule is compiled only once.
    const known = new Map<ScheduleRule, CompiledRule>();
    this.#compile = (rule) => {
      const compiled = known.get(rule) ?? compile(rule);
      known.set(rule, compiled);
      return compiled;
    };
  }

  /** The first `limit` ticks from `fromMs` on and before `toMs`. */
  between(fromMs: number, toMs: number, limit: number): readonly PastTick[] {
    const ticks: PastTick[] = [];
    for (const { compiled, startMs, endMs } of this.#parts(fromMs, toMs)) {
      for (const tick of compiled.between(startMs, endMs, limit - ticks.length)) {
        const intervalStartMs = ticks.at(-1)?.nominalMs ?? this.#previousMs(tick.nominalMs);
        ticks.push({ ...tick, intervalStartMs });
      }
    }
    return ticks;
  }

  count(fromMs: number, toMs: number): TickCount {
    const counts = this.#parts(fromMs, toMs).map(({ compiled, startMs, endMs }) =>
      compiled.count(startMs, endMs),
    );
    return {
      count: counts.reduce((sum, { count }) => sum + count, 0),
      isExact: counts.every(({ isExact }) => isExact),
    };
  }

  /** The parts of a range that have ticks, and lie outside all `covered` ranges. */
  uncovered(range: TimeRange, covered: readonly TimeRange[]): readonly (TimeRange & TickCount)[] {
    return outside(range, covered)
      .map((part) => ({ ...part, ...this.count(part.fromMs, part.toMs) }))
      .filter(({ count }) => count > 0);
  }

  #previousMs(beforeMs: number): number | undefined {
    for (const { compiled, startMs, endMs } of this.#parts(-Infinity, beforeMs).toReversed()) {
      const foundMs = compiled.previous(endMs)?.nominalMs;
      if (foundMs !== undefined && foundMs >= startMs) return foundMs;
    }
    return undefined;
  }

  #parts(fromMs: number, toMs: number) {
    let startMs = fromMs;
    return this.#rules.flatMap(({ untilMs, rule }) => {
      const part = { startMs, endMs: Math.min(untilMs, toMs) };
      if (part.endMs <= part.startMs) return [];
      startMs = part.endMs;
      return [{ ...part, compiled: this.#compile(rule) }];
    });
  }
}

/** The parts of a range that lie outside all `others`, the earliest first. */
export function outside(
  { fromMs, toMs }: TimeRange,
  others: readonly TimeRange[],
): readonly TimeRange[] {
  const parts: TimeRange[] = [];
  let startMs = fromMs;
  const sorted = others.toSorted((one, other) => one.fromMs - other.fromMs);
  for (const range of [...sorted, { fromMs: toMs, toMs }]) {
    const endMs = Math.min(range.fromMs, toMs);
    if (startMs < endMs) parts.push({ fromMs: startMs, toMs: endMs });
    startMs = Math.max(startMs, range.toMs);
  }
  return parts;
}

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

export class RulesInForce {
  readonly #rules: readonly PastRule[];
  readonly #compile: (rule: ScheduleRule) => CompiledRule;

  /** @param rules the oldest first; it also applies to the time before the schedule existed */
  constructor(rules: readonly PastRule[], compile: (rule: ScheduleRule) => CompiledRule) {
    this.#rules = rules;
    this.#compile = compile;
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

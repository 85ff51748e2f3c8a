/**
 * Rules that many schedules share, compiled once: most of a thousand schedules that are due together say `0 * * * *`.
 * Compiling such a rule takes as long as everything else that this process does for its tick.
 */
import assert from "node:assert/strict";

import { compileRule, type CompiledRule } from "./compile-rule.ts";
import type { CustomKinds } from "./custom-ticks.ts";
import type { Calendar, ScheduleRule } from "./rule.ts";
import type { Tick } from "./tick.ts";

const RULES_MAX = 1_000;

export class SharedRules {
  readonly #compiled = new Map<string, CompiledRule>();

  /**
   * @param text      the rule as JSON text, one that `checkRule` accepted
   * @param calendars gives those of the schedule's namespace, if the rule names any
   * @param seed      the schedule's id
   */
  compile(
    text: string,
    calendars: () => readonly Calendar[],
    seed: string,
    kinds?: CustomKinds,
  ): CompiledRule {
    const known = this.#compiled.get(text);
    if (known !== undefined) return known;
    const rule: unknown = JSON.parse(text);
    assert(isRule(rule), "A rule that is not an object was stored.");
    // What depends on more than the text belongs to one schedule.
    if ((rule.calendars ?? rule.custom) !== undefined)
      return compileRule(rule, calendars(), seed, kinds);
    if (rule.spreadMs !== undefined) return compileRule(rule, [], seed);
    const compiled = rememberNext(compileRule(rule, [], seed));
    if (this.#compiled.size === RULES_MAX) this.#compiled.clear();
    this.#compiled.set(text, compiled);
    return compiled;
  }
}

/** Schedules that are due together ask two questions each: for the tick that is due, and for the one after it. */
const ANSWERS_MAX = 2;

/** Keeps the latest answers to `next`, as schedules that share a rule ask the same. */
function rememberNext(compiled: CompiledRule): CompiledRule {
  const answers = new Map<number, Tick | undefined>();
  return {
    ...compiled,
    next(afterMs) {
      const known = answers.get(afterMs);
      if (known !== undefined) return known;
      const tick = compiled.next(afterMs);
      if (answers.size === ANSWERS_MAX) answers.clear();
      answers.set(afterMs, tick);
      return tick;
    },
  };
}

/** What is stored was checked when it came. */
function isRule(value: unknown): value is ScheduleRule {
  return typeof value === "object" && value !== null;
}

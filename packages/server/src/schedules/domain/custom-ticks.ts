/** The ticks of a rule whose kind a plugin adds. */
import { AppError } from "../../base/errors.ts";
import type { SpecProblem } from "../../base/names.ts";
import type { CustomRule } from "./rule.ts";

/** Both functions throw AppError plugin_failed. */
export interface CustomKind {
  readonly problemsOf: (options: unknown, path: string) => readonly SpecProblem[];
  /** The first tick after an instant. */
  readonly next: (afterMs: number, options: unknown, timeZone: string) => number | undefined;
}

/** By name. */
export type CustomKinds = ReadonlyMap<string, CustomKind>;

export const NO_KINDS: CustomKinds = new Map();

/** Ticks in a row that calendars may leave out. */
const CLOSED_TICKS_MAX = 10_000;

/**
 * @param isOpen whether the rule's calendars allow an instant
 * @returns a search for the first tick from `fromMs` on and before `untilMs`, which throws AppError plugin_failed
 */
export function customTicks(
  { kind: name, options = {} }: CustomRule,
  kinds: CustomKinds,
  timeZone: string,
  isOpen: (ms: number) => boolean,
): (fromMs: number, untilMs: number) => number | undefined {
  return (fromMs, untilMs) => {
    const kind = kinds.get(name);
    if (kind === undefined) throw failed(`No plugin of this server adds the rule kind "${name}".`);
    let afterMs = fromMs - 1;
    for (let count = 0; count < CLOSED_TICKS_MAX; count += 1) {
      const ms = afterMs + 1 < untilMs ? kind.next(afterMs, options, timeZone) : undefined;
      if (ms === undefined || ms >= untilMs) return undefined;
      if (isOpen(ms)) return ms;
      afterMs = ms;
    }
    throw failed(
      `Calendars leave out ${CLOSED_TICKS_MAX} ticks in a row of the rule kind "${name}".`,
    );
  };
}

function failed(message: string): AppError {
  return new AppError("plugin_failed", message);
}

/** For what must go on when the plugin of a rule is missing or fails. */
export function orRuleFailure<Result>(ask: () => Result): Result | AppError {
  try {
    return ask();
  } catch (error) {
    if (error instanceof AppError && error.code.startsWith("plugin_")) return error;
    throw error;
  }
}

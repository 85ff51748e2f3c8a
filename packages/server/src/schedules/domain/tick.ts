/** What a clock change did to a tick. `localTime` is what the rule names, without an offset: `2026-03-29T02:30:00`. */
export interface ClockChangeMark {
  /** `moved`: the local time did not exist. Otherwise it existed twice, and this is the first or the second one. */
  readonly kind: "moved" | "first_of_two" | "second_of_two";
  readonly localTime: string;
}

/** One instant of a schedule. */
export interface Tick {
  /** The instant that the rule names. */
  readonly nominalMs: number;
  /** When it runs: the nominal instant and the schedule's own offset in its spread window. */
  readonly dueMs: number;
  readonly clockChange?: ClockChangeMark;
}

/** A local time of a rule that does not exist because clocks jumped over it, and at which nothing runs. */
export interface SkippedTime {
  /** When clocks jumped. */
  readonly jumpMs: number;
  /** Example: `2026-03-29T02:30:00`. */
  readonly localTime: string;
}

/** Why a retry asks about a step, and what an operator can answer. The server, the CLI and the dashboard use the same words. */

export const ANSWERS = ["happened", "not_happened", "again"] as const;
export type Answer = (typeof ANSWERS)[number];

export const DANGERS = [
  "in_doubt",
  "outdated",
  "numbered",
  "reaction",
  "maybe_reversed",
  "running",
] as const;
export type Danger = (typeof DANGERS)[number];

export const DANGER_TEXTS: Readonly<
  Record<Danger, { readonly fact: string; readonly advice: string }>
> = {
  in_doubt: {
    fact: "It may have taken effect, and is not idempotent.",
    advice: "Look it up at its service. If it happened, give its result.",
  },
  outdated: {
    fact: "It was not undone, but an earlier step runs again.",
    advice:
      "If its effect and result still hold, it happened. Running it again repeats its effect. If it returns the items of a loop whose steps share one name, another list can give an item the idempotency key of another item: start a new run for the work that is left instead.",
  },
  numbered: {
    fact: "Only its position identifies it, and an earlier step runs again.",
    advice:
      "Say that it happened only if the function will do the same work in the same order. Otherwise start a run for the work that is left.",
  },
  reaction: {
    fact: "It may have reacted to the failure, as a cleanup or a refund does.",
    advice:
      'For an unlock or a refund, answer "again": the step then runs only if the run comes to it. For ordinary work, answer "happened": the step then never runs again.',
  },
  maybe_reversed: {
    fact: "A step that ran after the failure, such as a refund, may have reversed it.",
    advice:
      'Answer "happened" only if its effect still holds. If it was released or refunded, answer "not happened": the step then runs again.',
  },
  running: {
    fact: "It is running, and may take effect even if it is stopped.",
    advice:
      'Wait for its end if you can. Otherwise look it up at its service. A rerun takes the answer "again" or "not happened", and a skip takes "happened" or "not happened".',
  },
};

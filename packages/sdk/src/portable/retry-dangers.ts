/** Why a repair asks about a step, and what an operator can answer. The server, the CLI and the dashboard use the same words. */

/** What can be true of an effect. A dismissal takes these too. */
export const FACTS = ["happened", "never_happened", "reversed"] as const;
export type Fact = (typeof FACTS)[number];

/** `again` and `keep` are orders instead of facts. `not_happened` leaves open whether the effect never happened or was reversed. */
export const ANSWERS = [...FACTS, "again", "keep", "not_happened"] as const;
export type Answer = (typeof ANSWERS)[number];

export const DANGERS = [
  "in_doubt",
  "outdated",
  "reaction",
  "maybe_reversed",
  "running",
  "reused_value",
  "reused_result",
  "not_reached",
] as const;
export type Danger = (typeof DANGERS)[number];

export const DANGER_TEXTS: Readonly<
  Record<Danger, { readonly fact: string; readonly advice: string }>
> = {
  in_doubt: {
    fact: "The step has ended without a result, so it may have taken effect.",
    advice:
      'Look the step up at its service. Answer "happened" if its effect stands, "never happened" if the service has not seen it, and "reversed" if it took effect and was taken back.',
  },
  outdated: {
    fact: "The step has succeeded, and follows a step that runs again.",
    advice:
      'Answer "keep" to go on with its old result, "again" to repeat it, or "reversed" if its effect was taken back. With "happened", the run asks again if it comes to the step.',
  },
  reaction: {
    fact: "The step began after the failure, as a refund or an alert does.",
    advice:
      'Answer "again" if the step should run whenever the run comes to it, as a refund should. Answer "keep" if it must not run a second time. With "happened", the run asks again if it comes to the step.',
  },
  maybe_reversed: {
    fact: "Baton cannot tell whether the effect of the step still stands.",
    advice:
      'Answer "happened" if the effect still stands: the step keeps its result. Answer "reversed" if it was refunded or released: the step runs again under a new idempotency key.',
  },
  running: {
    fact: "The step is running, and may take effect even if it is stopped.",
    advice:
      "If you can, wait until the step has ended. Otherwise look it up at its service, and answer with its full name.",
  },
  reused_value: {
    fact: "This is a random value, and a later step must take effect again. If that step sends the value as its idempotency key, its service will answer with the old result.",
    advice:
      'Check how the function uses the value. If the value is an identifier that must stay, such as an order number, answer "happened". If the value is the key of the repeated step, answer "again": the function then gets a new value. Any other step that sends the value as its key then takes effect again too.',
  },
  reused_result: {
    fact: "The run has come to this step again. The step took effect before the repair, and an earlier step has run again since.",
    advice:
      'Answer "happened" if the old effect is enough, as for a mail that was sent. Answer "again" if the step must take effect once more, as the refund of a new charge must.',
  },
  not_reached: {
    fact: "The effect of the step may stand, but the function starts new work without coming back to the step.",
    advice:
      'Answer "happened" only if the new work does not repeat that effect. Otherwise cancel the run.',
  },
};

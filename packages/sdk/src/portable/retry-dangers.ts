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
  "reused_value",
  "changed_list",
] as const;
export type Danger = (typeof DANGERS)[number];

export const DANGER_TEXTS: Readonly<
  Record<Danger, { readonly fact: string; readonly advice: string }>
> = {
  in_doubt: {
    fact: "The step may have taken effect, and is not idempotent.",
    advice:
      'Running the step again could repeat its effect, so look the step up at its service first. If you answer "happened", the step does not run, and the run continues with the result that you give. If you answer "not happened" or "again", the step runs.',
  },
  outdated: {
    fact: "The step has succeeded and was not undone, but an earlier step will run again.",
    advice:
      'If the step\'s effect and result are still right, answer "happened": the step keeps its result and does not run. Running it again repeats its effect. Take care if the step returns the list for a loop whose steps share one name: with a different list, one item could get the idempotency key of another. In that case, start a new run for the work that is left.',
  },
  numbered: {
    fact: "The step shares its name with other steps, so only its position identifies it, and an earlier step will run again.",
    advice:
      'If you answer "happened", the recorded result goes to whichever step comes at this position. So answer that only if the function will do the same work in the same order. Otherwise start a new run for the work that is left.',
  },
  reaction: {
    fact: "The step began after the failure, so it may have reacted to the failure, as a cleanup or a refund does.",
    advice:
      'For an unlock or a refund, answer "again": the step then runs only if the run reaches it again. For ordinary work, answer "happened": the step then never runs again.',
  },
  maybe_reversed: {
    fact: "A step that ran after the failure, such as a refund, may have reversed this step's effect.",
    advice:
      'Answer "happened" only if the effect still holds: the step then keeps its result and does not run. If the effect was released or refunded, answer "not happened": the step then runs again.',
  },
  running: {
    fact: "The step is running, and may take effect even if it is stopped.",
    advice:
      'If you can, wait until the step has ended. Otherwise look the step up at its service. To rerun the step, answer "again" or "not happened". To skip it, answer "happened" or "not happened".',
  },
  reused_value: {
    fact: "This is a random value, and a later step must take effect again. If that step sends the value as its idempotency key, its service will answer with the old result.",
    advice:
      'Check how the function uses the value. If the value is an identifier that must stay, such as an order number, answer "happened". If the value is the key of the repeated step, answer "again": the function then gets a new value. Any other step that sends the value as its key then takes effect again too.',
  },
  changed_list: {
    fact: "The step starts again with a list that is computed again, and its items get their idempotency keys by position.",
    advice:
      'If the list comes in another order, one item gets the key of another. If the step has succeeded, answer "happened" to keep it. If it is unfinished, answer "again" only if the list will be the same: its items then keep their keys. With "not happened", all items run under new keys. Otherwise start a new run for the work that is left.',
  },
};

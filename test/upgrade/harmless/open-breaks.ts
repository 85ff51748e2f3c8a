/**
 * Harmless programs that an earlier release has broken, and that are not repaired. Each entry is a breach of the first promise.
 * The gate requires exactly the outcome that is recorded here, so it fails when a break gets worse, and when a repair leaves its entry behind.
 * Never add an entry for a change that is not yet released: make that change opt-in instead.
 */

interface OpenBreak {
  /** The part whose upgrade breaks the program. With "server alone", upgrading the SDK too repairs it. */
  readonly by: "server" | "SDK" | "server alone";
  /** What the program returns after that upgrade. */
  readonly outcome: unknown;
  /** Why the old behaviour cannot simply return. */
  readonly obstacle: string;
  /** How the user learns of the change and of its remedy. */
  readonly notice?: string;
}

/** By the title of the program. */
export const OPEN_BREAKS: Readonly<Record<string, OpenBreak>> = {
  "a page keeps only its latest turn, and the model remembers the earlier ones": {
    by: "SDK",
    outcome: ["two", "three"],
    obstacle: "Pages of 0.4 remove messages in the same way in order to withdraw them.",
    notice: "The page's console gets one warning when it cuts off its oldest messages.",
  },
  "new code drops a subscription, and keeps the handler for the queued jobs": {
    by: "SDK",
    outcome: "template_mismatch",
    obstacle: "Programs of 0.4 rely on the wait when their new handler expects another input.",
  },
  "a function that packs, fails to ship and alerts is retried": {
    by: "server",
    outcome: "change_refused",
    obstacle:
      "A charge that is refunded in `catch` leaves the same records, and its retry would ship unpaid.",
  },
  "a function that cleans up in finally is retried": {
    by: "server alone",
    outcome: "change_refused",
    obstacle:
      "The clean-up could be an unlock under a used key, and workers of 0.3 cannot pause the run before further work.",
  },
  "an embedding Python application names a secret in a text of its own": {
    by: "SDK",
    outcome: { byFunction: true, inText: false },
    obstacle:
      "The application's text cannot be told from that of its users, who could then read secrets.",
    notice: "The first such input logs a warning that names secret(name) and secrets_in_text.",
  },
  "an operator removes a setting from the only server, to return to its default": {
    by: "server",
    outcome: { withSetting: 413, withoutSetting: 413 },
    obstacle: "Servers and scripts of 0.4 omit settings in order to adopt the stored ones.",
    notice: "The server warns at its start, and names the value that restores the default.",
  },
  "Baton is installed in a database whose changes are all captured": {
    by: "server",
    outcome: { isMigrated: false },
    obstacle:
      "The slot cannot be told from that of a replica, which would stop at Baton's first table.",
    notice: "The migration is refused, with the SQL that narrows the publication or accepts it.",
  },
  "a deployment adds an audit step to a run that has handled an error": {
    by: "SDK",
    outcome: "paused: text",
    obstacle:
      "Since 0.3, the pause keeps changed code from paying what the recorded error had rejected.",
    notice: "The run pauses with all its results, and the reason names ctx.patched.",
  },
  "a Python function parses the amount and the date that an unannotated task returns": {
    by: "SDK",
    outcome: "run_failed",
    obstacle:
      "Since 0.3, functions compute with these values. BATON_PYTHON_RESULTS=0.2 gives text.",
    notice: "The worker warns when a function gets such a value, and names the variable.",
  },
  "a cancel refunds an aborted charge that passes its key to the bank": {
    by: "SDK",
    outcome: "cancelled: charge",
    obstacle:
      "The step does not declare that it is idempotent, and repeating another step could charge twice.",
    notice: "The run lists the charge as unresolved, with advice that names idempotent and byKey.",
  },
  "the throw of a function without strict withdraws its reminder": {
    by: "SDK",
    outcome: "failed (declined): remind",
    obstacle: "Programs of all other releases rely on open calls being finished.",
    notice: "The worker warns when an open step outlasts the throw, and names strict.",
  },
  "a client posts a cron job for each of two regions, and repeats one call": {
    by: "server",
    outcome: { scheduleCount: 1 },
    obstacle: "Clients of all other releases send the same request in order to replace the job.",
    notice: "The response has a warning that names on_conflict.",
  },
  "REST submits an input that the task's validator completes, converts and strips": {
    by: "server",
    outcome: "invalid_input",
    obstacle:
      "The JSON Schema of z.coerce.number() admits only numbers, and later releases promise to enforce it.",
    notice: "The submit is refused with the field and the type that it must have.",
  },
};

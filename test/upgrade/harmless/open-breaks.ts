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
}

/** By the title of the program. */
export const OPEN_BREAKS: Readonly<Record<string, OpenBreak>> = {
  "a page keeps only its latest turn, and the model remembers the earlier ones": {
    by: "SDK",
    outcome: ["two", "three"],
    obstacle: "Pages of 0.4 remove messages in the same way in order to withdraw them.",
  },
  "an application restarts beside a second pool that runs its task without on": {
    by: "SDK",
    outcome: { subscriberCount: 0 },
    obstacle:
      "Without versions, the second pool looks like newer code that has dropped the subscription.",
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
  },
  "an operator removes a setting from the only server, to return to its default": {
    by: "server",
    outcome: { withSetting: 413, withoutSetting: 413 },
    obstacle: "Servers and scripts of 0.4 omit settings in order to adopt the stored ones.",
  },
  "Baton is installed in a database whose changes are all captured": {
    by: "server",
    outcome: { isMigrated: false },
    obstacle:
      "The slot cannot be told from that of a replica, which would stop at Baton's first table.",
  },
  "a deployment adds an audit step to a run that has handled an error": {
    by: "SDK",
    outcome: "paused: text",
    obstacle:
      "Since 0.3, the pause keeps changed code from paying what the recorded error had rejected.",
  },
  "a Python function parses the amount and the date that an unannotated task returns": {
    by: "SDK",
    outcome: "run_failed",
    obstacle:
      "Since 0.3, functions compute with these values. BATON_PYTHON_RESULTS=0.2 gives text.",
  },
  "a cancel refunds an aborted charge that passes its key to the bank": {
    by: "SDK",
    outcome: "cancelled: charge",
    obstacle:
      "The step does not declare that it is idempotent, and repeating another step could charge twice.",
  },
  "the throw of a function without strict withdraws its reminder": {
    by: "SDK",
    outcome: "failed (declined): remind",
    obstacle: "Programs of all other releases rely on open calls being finished.",
  },
  "a client posts a cron job for each of two regions, and repeats one call": {
    by: "server",
    outcome: { scheduleCount: 1 },
    obstacle: "Clients of all other releases send the same request in order to replace the job.",
  },
  "REST submits an input that the task's validator completes, converts and strips": {
    by: "server",
    outcome: "invalid_input",
    obstacle:
      "The JSON Schema of z.coerce.number() admits only numbers, and later releases promise to enforce it.",
  },
};

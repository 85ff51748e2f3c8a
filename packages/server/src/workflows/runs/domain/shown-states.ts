/** The states of runs as callers see them. They stand apart from their schemas, whose library would slow the start of the CLI. */

export const RUN_STATES = ["running", "succeeded", "failed", "cancelled"] as const;

/** What a run in the state `running` does. */
export const RUN_ACTIVITIES = ["active", "waiting", "paused", "stopping"] as const;

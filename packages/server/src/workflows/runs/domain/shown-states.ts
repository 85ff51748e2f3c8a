/**
 * The states of runs as callers see them. The CLI needs these lists for its options. If they were in run-schemas.ts, `baton runs` would load
 * TypeBox at each start.
 */

export const RUN_STATES = ["running", "succeeded", "failed", "cancelled"] as const;

/** What a run in the state `running` does. */
export const RUN_ACTIVITIES = ["active", "waiting", "paused", "stopping"] as const;

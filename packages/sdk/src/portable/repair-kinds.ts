/** The commands after which a dead step counts as repaired, in error groups and on the page of its job. */

/** These repeat or replace all failed steps of their run. */
export const RUN_REPAIRS: readonly string[] = ["retried", "restarted", "superseded"];
/** These repair the step that they name. */
export const STEP_REPAIRS: readonly string[] = ["rerun", "redriven", "skipped"];

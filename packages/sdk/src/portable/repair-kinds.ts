/** The commands after which a dead step counts as repaired, in error groups and on the page of its job. */

/** These repeat or replace all failed steps of their run. */
export const RUN_REPAIRS: readonly string[] = ["retried", "restarted", "superseded"];
/** These repair the step that they name. */
export const STEP_REPAIRS: readonly string[] = ["rerun", "redriven", "skipped"];
/** The commands that a run's repair count counts. Each can change which effects remain, so it makes an earlier plan stale. */
export const COUNTED_REPAIRS: readonly string[] = [
  ...STEP_REPAIRS,
  "retried",
  "restarted",
  "commanded",
  "undone",
  "dismissed",
];

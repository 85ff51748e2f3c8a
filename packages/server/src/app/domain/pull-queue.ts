/** Workers of the compatibility API `orchestrator` pull from this queue. It is also the tag of the jobs that they may get. */
export const PULL_QUEUE = "orchestrator";

/** Its workers send a heartbeat every 10 seconds. */
export const PULL_SILENT_MS_MAX = 35_000;

/** The one task that both its workers and Baton's own have. */
export const PULLED_TASK = "echo";

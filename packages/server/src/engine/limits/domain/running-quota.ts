/**
 * A namespace's quota of running jobs is a limit for all its jobs, with this name. No call can define a limit with it: names of limits
 * begin with a letter or a digit, and those that tasks declare have a slash.
 */
export const RUNNING_QUOTA = "(quota)";

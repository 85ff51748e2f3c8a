/** How the worker of a job is chosen among those with free slots, by the names that `proto.MasterService` servers use. */
export const SCHEDULING_POLICIES = [
  "least-loaded",
  "round-robin",
  "capacity-aware",
  "priority",
  "random",
] as const;
export type SchedulingPolicy = (typeof SCHEDULING_POLICIES)[number];

/** With the policy "priority", jobs with at least this priority go to the least loaded worker, and others to a random one. */
export const URGENT_PRIORITY_MIN = 7;

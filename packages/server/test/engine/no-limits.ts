import type { LimitRedriven } from "../../src/engine/changes/transactions/change-jobs.ts";

/** For redrives in a database without limits. */
export const NO_LIMITS: LimitRedriven = (_tx, _namespaceId, jobs) => Promise.resolve(jobs);

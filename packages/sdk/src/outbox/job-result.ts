/**
 * How `baton_outbox.step_result` marks the rows of jobs.
 *
 * `baton outbox prune` of release 0.4 deletes every old row whose run does not exist. It would delete the row of a job that still exists,
 * and a redrive of that job would write again. So a job's row is dated far into the future, where that release never finds it old.
 */

/** SQL. It is added to the `created_at` of a job's row. It is in hours, which have one length in all time zones. The Python SDK has the same. */
export const JOB_RESULT_OFFSET = "interval '10000000 hours'";

/** SQL for a row of `step_result`. Half the offset, so that a clock that was set back does not turn a step's row into a job's. */
export const IS_JOB_RESULT: string = `(created_at > now() + ${JOB_RESULT_OFFSET} / 2)`;

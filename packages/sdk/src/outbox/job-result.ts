/**
 * How `baton_outbox.step_result` marks the rows of jobs: the second part of their key is `job`, where a step's key has its generation.
 *
 * `baton outbox prune` of release 0.6 recognises such a row only by a date far in the future. It would delete any other row whose run does
 * not exist, and a redrive of the job would then write again. So the SDKs also write that date, and the age of a row must allow for it.
 */

/** SQL. It is added to the `created_at` of a job's row. It is in hours, which have one length in all time zones. The other SDKs have the same. */
export const JOB_RESULT_OFFSET = "interval '10000000 hours'";

/** SQL for a row of `step_result`. */
export const IS_JOB_RESULT = "(split_part(key, ':', 2) = 'job')";

/** SQL for the time at which a row was written. Half the offset decides, so that a clock that was set back does not make a row look old. */
export const RESULT_WRITTEN_AT: string = `(case when created_at > now() + ${JOB_RESULT_OFFSET} / 2 then created_at - ${JOB_RESULT_OFFSET} else created_at end)`;

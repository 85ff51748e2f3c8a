/**
 * SQL expressions that sort dead jobs into error groups. Jobs are in one group if they have the same fingerprint: the same task, error
 * code and message, apart from words such as ids. A dead job is in no group if its run was repaired since, if a copy has taken over, or
 * if it only repeats the failure of another job. Otherwise one failure would be listed twice, or stay listed after its repair.
 *
 * Conditions are on a row called `job`. Its column `step` packs an execution and a step number, which is the remainder by `STEP_NUMBERS`. A
 * row of `baton.function_record` is an entry in a durable function's history. Its `head` is JSON text with the step's name, state and
 * `workId`: the id of the job or child run that does the work.
 *
 * `errorMember`, `errorText` and `hasCode` are general: statements of other features read errors with them, also those of live jobs.
 */
import { RUN_REPAIRS, STEP_REPAIRS } from "@baton/sdk/internal";

import { STEP_NUMBERS } from "../../../base/limits.ts";
import { readableJson, sql, type Statement } from "../../../db/sql.ts";
import { FINGERPRINT_PREFIX } from "../domain/error-fingerprint.ts";
import { FUNCTION_TASK_PREFIX } from "../domain/job.ts";
import { isJobCopied, isRunCopied } from "./work-copy.ts";

/** The code or the message of an error; empty without one. */
export function errorMember(error: Statement, name: "code" | "message"): Statement {
  return sql`coalesce(${readableJson(error)} ->> ${name}::text, '')`;
}

/** Code and message, as searches see them. Not the stack, which has line numbers, and can have a payload. */
export function errorText(error: Statement): Statement {
  return sql`concat(${errorMember(error, "code")}, ': ', ${errorMember(error, "message")})`;
}

/** As much of a message as its fingerprint depends on. */
export const errorMessageStart = sql`left(${errorMember(sql`job.error`, "message")}, 1000)`;

/** A word with a digit or an @: numbers, ids, times and addresses. */
const VARIABLE = "[a-zA-Z_.+-]*[0-9@][a-zA-Z0-9_.@+-]*";
/** "HTTP 404" and "HTTP 500" are different errors. */
const STATUS =
  "(?i)(?:^|(?:http|smtp|status|code|error|responded with|answered)[^a-z0-9]{1,3})([1-5][0-9][0-9])(?![0-9a-z])";

/**
 * The fingerprint of an error: the same for errors of one task and code whose messages differ only in their variable words. Known errors
 * are stored by this value, so changing the formula would unmark all of them.
 */
export function fingerprintOf(task: Statement, code: Statement, message: Statement): Statement {
  const normalised = sql`left(regexp_replace(${message} collate "C", ${VARIABLE}, '#', 'g'), 300)`;
  const status = sql`substring(${message} collate "C" from ${STATUS}::text)`;
  const text = sql`concat_ws(' ', ${task}, ${code}, ${status}, ${normalised})`;
  // Not md5, which PostgreSQL refuses in FIPS mode.
  return sql`${FINGERPRINT_PREFIX}::text || left(encode(sha256(convert_to(${text}, 'UTF8')), 'hex'), 16)`;
}

/**
 * False for a dead step that was repaired since it died. Its row can stay in `job_dead`, so its error group would otherwise keep listing a
 * failure that is dealt with. One of three commands to its run counts as a repair:
 * - one that covers the whole run, such as a retry;
 * - one that names this step by its number;
 * - any other rerun, redrive or skip of a step, or a command to an interpreted run, once the run has succeeded. Such a command may have no
 *   step number, as in a durable function. Without the test for success, repairing one step would hide the other dead steps of the run.
 *
 * A copy of its run counts as a repair too.
 */
export const isUnrepaired = sql`(job.run_id is null or not ${isRunCopied(sql`job.run_id`)} and not exists (
  select from baton.run_command as command
   where command.run_id = job.run_id and command.at >= job.finished_at
     and (command.kind = any(${RUN_REPAIRS}::text[])
          or command.step = job.step % ${STEP_NUMBERS}::integer
          or command.kind = any(${[...STEP_REPAIRS, "commanded"]}::text[])
             and exists (select from baton.run_finished as run where run.id = job.run_id and run.outcome = 'succeeded'))))`;

/** The lanes of the jobs that run durable functions. */
export const FUNCTION_LANES = sql`(select id from baton.lane where starts_with(task, ${FUNCTION_TASK_PREFIX}::text))`;

/** The name of the step whose error has failed a function, as JSON text. See `(failure)` in docs/protocol.md. */
const FIRST_CAUSE = String.raw`"causes": *\[("(?:[^"\\]|\\.)*")`;

/** The `from` clause that finds the latest record with this name in the history of the job's run. */
function latestRecord(name: Statement): Statement {
  return sql`from baton.function_record where run_id = job.run_id and strpos(head, '"name":' || ${name}) > 0
              order by revision desc, number desc limit 1`;
}

/**
 * Whether the work of a function's record has a dead job: the record's own job, or one in its child run or a descendant. A child can also
 * fail without a dead job, for example by a timeout.
 */
const hasDeadWork = sql`exists (
  with recursive work(id) as (
    select substring(head from '"workId":"([0-9a-f-]{36})"')::uuid
    union all
    select child.id from work cross join lateral (
      select id from baton.run_finished where parent_id = work.id and outcome = 'failed' offset 0) as child
  )
  select from work
   where exists (select from baton.job_dead as dead where dead.id = work.id offset 0)
      or exists (select from baton.job_dead as dead where dead.run_id = work.id offset 0))`;

/**
 * True for the dead job of a function that has only passed on another failure: a rejected approval, or a dead job, which is in a group
 * itself. A failed compensation is a failure of its own.
 *
 * It reads the first cause from the record `(failure)`, and then the record of the step with that name. If that step has no dead job, as
 * after the timeout of a child run, the function's job stays in a group, or no group would show the failure.
 */
const isConsequence = sql`case
  when job.run_id is not null and job.lane_id in ${FUNCTION_LANES} and ${errorMember(sql`job.error`, "code")} <> 'compensation_failed'
  then (select strpos(head, '"state":"failed"') > 0 and (strpos(head, '"decision":') > 0 or ${hasDeadWork})
          ${latestRecord(sql`(select substring(output from ${FIRST_CAUSE}::text) ${latestRecord(sql`'"(failure)"'`)})`)}) end`;

const isGroupedUnlessCopied = sql`${isUnrepaired} and (${isConsequence}) is not true`;

/** Whether a dead job belongs to an error group. */
export const isGrouped = sql`not ${isJobCopied} and ${isGroupedUnlessCopied}`;

/** The condition that a finished job is in the group of this fingerprint. */
export function isInErrorGroup(fingerprint: string, includeCopied = false): Statement {
  const isMember = includeCopied ? isGroupedUnlessCopied : isGrouped;
  return sql`case when job.state = 'dead' then ${hasFingerprint(fingerprint)} and ${isMember} end`;
}

/** The condition that the latest error of a job has this fingerprint. */
export function hasFingerprint(fingerprint: string): Statement {
  const task = sql`(select task from baton.lane where lane.id = job.lane_id)`;
  const own = fingerprintOf(task, errorMember(sql`job.error`, "code"), errorMessageStart);
  return sql`${own} = ${fingerprint}`;
}

/**
 * The condition that an error has one of these codes. It matches the text, because `->>` fails for JSON that contains a NUL anywhere, and
 * one such error would fail the whole statement.
 */
export function hasCode(error: Statement, ...codes: readonly string[]): Statement {
  return sql`coalesce(${error}::text ~ ${`"code":"(${codes.join("|")})"`}, false)`;
}

/** The name by which the dead jobs of a task are dismissed: the task, or the durable function that it runs. */
export function dismissalNameOf(task: Statement): Statement {
  return sql`case when starts_with(${task}, ${FUNCTION_TASK_PREFIX}::text) then substr(${task}, ${FUNCTION_TASK_PREFIX.length + 1}::integer) else ${task} end`;
}

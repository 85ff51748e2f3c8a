/** How the command ends, for scripts. docs/cli.md and `baton help` list the table. */

export const EXIT = {
  ok: 0,
  failed: 1,
  usage: 2,
  unreachable: 3,
  dead: 4,
  cancelled: 5,
  notFound: 6,
  conflict: 7,
  timedOut: 8,
  effectsAtRisk: 10,
  stalled: 11,
  failures: 12,
  housekeeping: 13,
  interrupted: 130,
} as const;

export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

/** What each code means, in the order of the table. */
export const EXIT_MEANINGS: readonly (readonly [ExitCode, string])[] = [
  [EXIT.ok, "done"],
  [EXIT.failed, "the operation failed"],
  [EXIT.usage, "invalid usage, input or settings; nothing was changed"],
  [EXIT.unreachable, "no Baton server can be reached"],
  [EXIT.dead, "the awaited job is dead, or the awaited run failed"],
  [EXIT.cancelled, "the awaited job or run was cancelled"],
  [EXIT.notFound, "job, task, queue, worker, schedule, calendar, workflow, run or step not found"],
  [EXIT.conflict, "conflict with the state of the job or run, or with another job or schedule"],
  [EXIT.timedOut, "timeout: no answer, or the job, run or drain did not end in time"],
  [EXIT.effectsAtRisk, "doctor --fail-on: an effect may be wrong, missing or doubled"],
  [EXIT.stalled, "doctor --fail-on: work is stalled"],
  [EXIT.failures, "doctor --fail-on: work has failed"],
  [EXIT.housekeeping, "doctor --fail-on: only housekeeping is needed"],
  [EXIT.interrupted, "interrupted by Ctrl-C"],
];

const BY_ERROR_CODE: ReadonlyMap<string, ExitCode> = new Map<string, ExitCode>([
  ["connection_failed", EXIT.unreachable],
  ["route_not_found", EXIT.unreachable],
  ["job_not_found", EXIT.notFound],
  ["task_not_found", EXIT.notFound],
  ["queue_not_found", EXIT.notFound],
  ["worker_not_found", EXIT.notFound],
  ["secret_not_found", EXIT.notFound],
  ["schedule_not_found", EXIT.notFound],
  ["calendar_not_found", EXIT.notFound],
  ["workflow_not_found", EXIT.notFound],
  ["run_not_found", EXIT.notFound],
  ["step_not_found", EXIT.notFound],
  ["bulk_change_not_found", EXIT.notFound],
  ["run_finished", EXIT.conflict],
  ["run_not_failed", EXIT.conflict],
  ["invalid_workflow", EXIT.usage],
  ["idempotency_conflict", EXIT.conflict],
  ["unique_conflict", EXIT.conflict],
  ["job_finished", EXIT.conflict],
  ["outbox_pending", EXIT.conflict],
  ["outbox_set_aside", EXIT.conflict],
  ["job_not_dead", EXIT.conflict],
  ["not_paused", EXIT.conflict],
  ["calendar_in_use", EXIT.conflict],
  ["deadline_exceeded", EXIT.timedOut],
  ["invalid_usage", EXIT.usage],
  ["file_unreadable", EXIT.usage],
  ["invalid_argument", EXIT.usage],
  ["invalid_input", EXIT.usage],
  ["invalid_cursor", EXIT.usage],
  ["invalid_config", EXIT.usage],
  ["malformed_json", EXIT.usage],
  ["invalid_file", EXIT.usage],
  ["bulk_rejected", EXIT.usage],
  ["payload_too_large", EXIT.usage],
]);

/** The exit code of an error with this code; 1 for codes that have none of their own. */
export function exitCodeOf(errorCode: string): ExitCode {
  return BY_ERROR_CODE.get(errorCode) ?? EXIT.failed;
}

/**
 * The table of all kinds of risk: the ways in which work can be lost, doubled or stuck, or waits for a person. A row has the kind's
 * texts, its severity and who may see it. The sources of the modules find the subjects (ADR 27).
 */
import type { Permission } from "../../../base/scope.ts";
import { MISSING_VERSION_REMEDY } from "../../jobs/domain/code-versions.ts";

/** A job that has been ready for this long without starting is reported as `queue_behind`. */
export const BEHIND_MS_MIN = 5 * 60_000;

/** A worker that was blocked for less than this is not reported. */
export const BLOCKED_MS_MIN = 30_000;

/** The kind of risk, and the error code, of a job whose input was made by another version's template. */
export const MISMATCH_CODE = "template_mismatch";

/** Work that should have moved this long ago is reported as stalled. Baton's loops handle what is due within seconds. */
export const STALLED_MS_MIN = 5 * 60_000;

/**
 * What is at stake, the worst first: an effect may be wrong, missing or doubled; work does not move; work has failed; or something only
 * needs tidying.
 */
export const HARMS = ["effects", "stalled", "failures", "housekeeping"] as const;
export type Harm = (typeof HARMS)[number];

interface RiskRule {
  readonly harm: Harm;
  /** It reports a past event, and stays until that is repaired or dismissed, as do its jobs and runs. Other past events end after a day. */
  readonly isKept?: true;
  readonly what: string;
  /** What cannot go on. */
  readonly blocks?: string;
  /**
   * Advice in words. A command that changes something belongs in a subject's repairs, which have its arguments, its namespace and
   * quoting.
   */
  readonly remedy: string;
  /** The permissions that a caller needs to see this kind. */
  readonly needs: readonly Permission[];
  /** A caller that is restricted to tasks sees this kind, but only the subjects of its tasks. */
  readonly isOfTasks?: true;
  /** An error fails `doctor`. A notice is intended, and so is left out of `doctor`, metrics and alerts. @default warning */
  readonly severity?: "error" | "notice";
  /** Healthy deployments cause it too, so it raises no alert. */
  readonly isRoutine?: true;
  /** `doctor` has one finding for each subject, with its message. Other kinds have one finding for all subjects. */
  readonly isItemized?: true;
}

const OF_TASKS = { needs: ["jobs:read"], isOfTasks: true } as const;

const RULES = {
  undelivered: {
    harm: "failures",
    isKept: true,
    what: "Notifications, events, broker messages or webhook signals were not delivered",
    remedy:
      "Fix the cause, and resend the items. If an item stays marked as (resending), no server is running the loop that sends it.",
    needs: ["channels:read", "jobs:read"],
  },
  undelivered_dropped: {
    harm: "failures",
    what: "Too many items were undelivered, so the oldest ones were deleted",
    remedy: "Fix the cause of the undelivered items. Deleted items cannot be resent.",
    needs: ["channels:read"],
  },
  outbox_waiting: {
    harm: "stalled",
    what: "Outbox entries have waited for over 5 minutes",
    remedy:
      "Read their errors in `baton outbox list`. If no process is reading the outbox, start a relay, or run `baton outbox install` and set BATON_OUTBOX=on.",
    needs: ["jobs:read"],
    blocks: "Their jobs and runs, and later entries with their keys",
  },
  outbox_closed: {
    harm: "stalled",
    what: "The outbox is closed to Baton's role, and no relay reads it",
    remedy: "Run that as the outbox's owner, or start a relay with another role.",
    needs: ["servers:read"],
    blocks: "All work that transactions have written",
    isItemized: true,
  },
  outbox_outdated: {
    harm: "effects",
    what: "The outbox is from before release 0.6, so its SQL function can drop a job or fill in a secret",
    remedy:
      "Upgrade the SDKs that write to the outbox. Then install it again as its owner, or apply Django's migrations.",
    needs: ["servers:read"],
    isItemized: true,
  },
  outbox_set_aside: {
    harm: "stalled",
    what: "Outbox entries were refused, and are quarantined",
    remedy: "Fix the cause, and retry them. The commands need BATON_OUTBOX_DATABASE_URL.",
    needs: ["jobs:read"],
    blocks: "Their jobs and runs",
  },
  messages_unread: {
    harm: "failures",
    isKept: true,
    what: "Runs left messages unread, or may have",
    remedy: "Read the run's warnings. Retry a failed run, or send the messages again with new ids.",
    needs: ["runs:read"],
  },
  repair_warned: {
    harm: "effects",
    isKept: true,
    what: "Runs were repaired in spite of a warning, so an effect may be missing or repeated",
    remedy: "Read the run's warnings, and check the steps that they name.",
    needs: ["runs:read"],
    isRoutine: true,
  },
  webhook_failed: {
    harm: "failures",
    isKept: true,
    what: "Webhook deliveries failed, and no retry has succeeded",
    remedy:
      "Fix the cause that the webhook's deliveries show, and redeliver them at the sender. GitHub does not retry.",
    needs: ["webhooks:read"],
    blocks: "The work that they would start",
  },
  app_event_quarantined: {
    harm: "stalled",
    what: "App events have quarantined deliveries",
    remedy:
      "Fix the cause, and retry the deliveries. If you dismiss a delivery instead, it never starts, cancels or signals anything.",
    needs: ["app_events:read"],
    blocks: "The work that they would start, cancel or signal",
  },
  subscription_undeclared: {
    harm: "housekeeping",
    what: "Subscriptions to app events are in force although the running code declares them differently, or not at all",
    remedy: "Remove or replace them.",
    needs: ["app_events:read"],
  },
  app_events_missed: {
    harm: "failures",
    what: "Subscriptions have missed app events while a deployment had made them inactive",
    remedy:
      "Replay the events, or dismiss them if other code has handled them. A replay would then repeat their effects.",
    needs: ["app_events:read"],
  },
  declaration_inactive: {
    harm: "housekeeping",
    what: "Running code declares subscriptions or schedules that other code of the same version has replaced",
    remedy:
      "If a rollout is under way, finish it. If both kinds of workers are meant to run, give them the same declarations.",
    needs: ["app_events:read", "schedules:read"],
    isRoutine: true,
  },
  run_unsubscribed: {
    harm: "effects",
    what: "App events cannot cancel or signal runs whose keys could not be computed",
    remedy:
      "Read the run's warnings. Correct runKey or the input, and cancel or signal these runs by their ids.",
    needs: ["runs:read"],
  },
  publish_unroutable: {
    harm: "failures",
    what: "AMQP exchanges dropped messages that no queue was bound to",
    remedy: "Bind a queue, or correct the routing key. Then rerun the EVENT tasks.",
    needs: ["servers:read"],
  },
  subscription_gap: {
    harm: "housekeeping",
    what: "Plain NATS subscriptions started, and missed any message that was sent while no server listened",
    remedy: "Use JetStream: replace nats: with jsm: in the event handler.",
    needs: ["servers:read"],
    isRoutine: true,
  },
  channel_deleted: {
    harm: "housekeeping",
    what: "Applying a file of channels with --prune deleted the channels or rules that the file did not list",
    remedy:
      "If the deletion was a mistake, apply one file with all channels and rules of the namespace.",
    needs: ["channels:read"],
    isRoutine: true,
  },
  channel_unencrypted: {
    harm: "housekeeping",
    what: "The credentials of channels are stored unencrypted, so every copy of the database reveals them",
    remedy: "Give all servers the same BATON_SECRETS_KEY. They then encrypt the stored channels.",
    needs: ["channels:read"],
    isRoutine: true,
  },
  secrets_key_missing: {
    harm: "stalled",
    what: "Servers lack a key that secrets are encrypted with",
    remedy: "Give all servers the same BATON_SECRETS_KEY.",
    needs: ["servers:read"],
    blocks: "Jobs that need these secrets, on those servers",
  },
  secret_unrestricted: {
    harm: "housekeeping",
    what: "Secrets are open to all tasks, so callers who can submit a job may be able to read them",
    remedy: "Set each secret again with --only-tasks, and the tasks that need it.",
    needs: ["secrets:read"],
    isRoutine: true,
  },
  retention_unknown: {
    harm: "housekeeping",
    what: "No server has stated a retention since the upgrade, so Baton deletes no history, and the database grows",
    remedy: "Start a server once with this setting.",
    needs: ["servers:read"],
  },
  bucket_not_owned: {
    harm: "housekeeping",
    what: "This database may be a copy of the one that owns the bucket, so Baton deletes no large values there",
    remedy:
      "If no other database uses this bucket and prefix, as after a restore, run `select baton.claim_bucket()` in this database. If this is a copy, first give it a copy of the objects under a BATON_VALUE_STORE of its own.",
    needs: ["servers:read"],
  },
  server_lost: {
    harm: "failures",
    what: "Servers lost their lease, as after a crash. A server that was killed may have lost its last half second of audit records",
    remedy: "Look for the cause in the server's log. Stop servers with SIGTERM.",
    needs: ["servers:read"],
  },
  database_restored: {
    harm: "effects",
    what: "The database may have gone back to an earlier state",
    remedy:
      "Submit the jobs again that were accepted after that state, and check for work that ran twice.",
    needs: ["servers:read"],
  },
  attempt_lost: {
    harm: "failures",
    what: "Tasks lost running attempts, so their work may run twice",
    remedy:
      "Look for crashed workers, database outages and short stop timeouts. Remove containers that a dead worker has left.",
    ...OF_TASKS,
    isRoutine: true,
  },
  handler_abandoned: {
    harm: "effects",
    what: "Handlers ignored a timeout or a cancel. Unless they are isolated, they can run beside their retries",
    remedy: "Make the handler stop when it is aborted, or set isolate on the task.",
    ...OF_TASKS,
  },
  schedule_undeclared: {
    harm: "housekeeping",
    what: "Schedules still fire although their source no longer declares them",
    remedy:
      "Delete the schedules. To have deployments do that, give the worker a `source` and `prune`.",
    needs: ["schedules:read"],
  },
  task_undeclared: {
    harm: "housekeeping",
    what: "Tasks still accept jobs although the running code no longer declares them",
    remedy:
      "Delete the schedules and subscriptions of these tasks, and then the tasks. To have deployments do that, give the worker a `source` and `prune`.",
    needs: ["tasks:read"],
  },
  declaration_refused: {
    harm: "failures",
    what: "Declarations of workers are not in force",
    remedy:
      "Read why each declaration was refused. Correct the code or the role of the worker's key, or let the code take over the stored definition.",
    needs: ["workers:read"],
  },
  template_mismatch: {
    harm: "stalled",
    what: "Jobs wait because another version's template has made their input, and it cannot be made again",
    remedy:
      'Start a worker of that version, or declare a template that fits: an entry of `on` with the filter "false" starts nothing new. Or cancel the work, and submit it again. The compensations of a function also need such a worker, so without one only a forced cancel ends its run.',
    needs: ["jobs:read"],
    blocks: "These jobs",
  },
  applications_overlap: {
    harm: "effects",
    what: "Several applications declare the same tasks or workflows, and can run each other's jobs",
    remedy:
      "Give each application a namespace of its own. If they are one application, give them the same `source`.",
    needs: ["workers:read"],
  },
  key_blocked: {
    harm: "stalled",
    what: "Dead jobs block the later jobs of their ordered keys",
    remedy:
      "Fix the cause and redrive the dead job: it then runs before the later jobs of its key. Or skip the dead job: the later jobs then run without it.",
    ...OF_TASKS,
    blocks: "All later jobs with these keys",
  },
  breaker_tripped: {
    harm: "stalled",
    what: "Circuit breakers have tripped, because the attempts of their keys keep failing",
    remedy:
      "Fix the cause of the last error, or wait for the provider. The work resumes by itself when a probe succeeds.",
    needs: ["queues:read", "jobs:read"],
    blocks: "All jobs or steps with these keys",
  },
  order_list_key: {
    harm: "effects",
    what: "Jobs of these tasks have a list as their ordered key, so only those with equal lists keep their order",
    remedy:
      'To order by each member, give the limit a `sharedAs`. For one key of several parts, write "${input.a}/${input.b}".',
    ...OF_TASKS,
  },
  order_split: {
    harm: "effects",
    what: "Ordered limits look alike but keep separate orders, so their jobs can overtake each other",
    remedy:
      "If they order the same things, give them the same `sharedAs`. Delete the limit of a task that no longer exists once its jobs are done.",
    needs: ["queues:read"],
  },
  order_undeclared: {
    harm: "housekeeping",
    what: "Limits stay ordered although a worker does not declare that",
    remedy:
      "Finish the deployment. To end the order, declare `ordered: false`, or delete the limit.",
    needs: ["queues:read"],
  },
  worker_blocked: {
    harm: "stalled",
    what: `Workers were blocked for over ${BLOCKED_MS_MIN / 1_000} s, and kept their jobs`,
    remedy: "Restart the worker if it is deadlocked, and set isolate on the task that blocks it.",
    needs: ["workers:read"],
  },
  runs_deadlocked: {
    harm: "stalled",
    what: "Runs have asked or joined each other in a cycle for over a minute",
    remedy:
      "Cancel one run of the cycle, so that the others continue. To prevent this, give the ask or join a timeout.",
    needs: ["runs:read"],
    blocks: "These runs",
  },
  runs_paused: {
    harm: "stalled",
    what: "Runs have paused themselves, and need an answer or other code",
    remedy:
      "Open a run to see why. If it asks about a step after a repair, answer with the command in its reason. If the code differs from the run's history, deploy code that fits, and the run continues by itself.",
    needs: ["runs:read"],
    blocks: "These runs",
  },
  runs_of_older_form: {
    harm: "stalled",
    what: "Runs have begun in the older form of functions, and durable cannot continue them",
    remedy:
      "If the reason names a fault of the code, correct it, and the run continues by itself. Otherwise cancel the run by force, which runs no compensation and no finally block. Its steps with a compensation are then listed as unresolved. Undo or complete the run's work by hand, and dismiss those steps.",
    needs: ["runs:read"],
    blocks: "These runs",
  },
  step_unresolved: {
    harm: "effects",
    what: "Steps are unresolved, so their effects may remain",
    remedy:
      "Look each step up at its service. Undoing a step runs its compensation. Dismissing a step leaves its effect as it is, and removes the step from this list. If you have undone the effect by hand, dismiss the step with --answer reversed, so that a retry repeats it.",
    needs: ["runs:read"],
  },
  code_version_missing: {
    harm: "stalled",
    what: "Runs are pinned to a code version that no worker has",
    remedy: MISSING_VERSION_REMEDY,
    needs: ["runs:read"],
    blocks: "These runs",
    isItemized: true,
  },
  worker_missing: {
    harm: "stalled",
    what: "Jobs have no worker",
    remedy: "Start a worker with this task and queue, or cancel the jobs.",
    ...OF_TASKS,
    blocks: "These jobs, and their runs",
    isItemized: true,
  },
  queue_behind: {
    harm: "stalled",
    what: `Jobs have waited for a free worker for over ${BEHIND_MS_MIN / 60_000} minutes`,
    remedy: "Start or resume workers, or give them more slots.",
    ...OF_TASKS,
    blocks: "These jobs, and their runs",
  },
  database_unwritable: {
    harm: "stalled",
    what: "PostgreSQL refuses the writes of this server",
    remedy:
      "Free disk space on the database's host, or raise its storage limit. Check that it is not read-only. Baton then goes on by itself.",
    needs: ["servers:read"],
    blocks: "New jobs, and the results of running jobs",
    severity: "error",
  },
  events_held: {
    harm: "stalled",
    what: "An open transaction in PostgreSQL has held back Baton's events for over a minute",
    remedy:
      "Commit or end that transaction, for example with pg_terminate_backend. Jobs still run, and no event is lost.",
    needs: ["servers:read"],
    blocks: "Notifications, the export to Kafka, and the listeners of plugins",
  },
  vacuum_held: {
    harm: "housekeeping",
    what: "A transaction, standby or replication slot has held back vacuum for over an hour, so tables grow and get slower",
    remedy:
      "End the transaction, or the long query on the standby. Drop a slot that has no consumer.",
    needs: ["servers:read"],
  },
  jobs_stalled: {
    harm: "stalled",
    what: "Jobs should have started or ended minutes ago",
    remedy:
      "The remedy depends on the cause. `baton risks` and `baton explain` show both for each job.",
    ...OF_TASKS,
    blocks: "These jobs, and their runs",
  },
  jobs_snoozing: {
    harm: "stalled",
    what: "Jobs have been snoozing or rate-limited for over a day",
    remedy:
      "Check what their handler waits for. Give the task a `deadline` if its jobs must not wait for ever.",
    ...OF_TASKS,
    blocks: "These jobs, and their runs",
  },
  key_stalled: {
    harm: "stalled",
    what: "Jobs wait for a limit key that no job is using",
    remedy:
      "Run `baton explain` on the first job, and `baton doctor` for the server's loops. Raising the limit's count lets the jobs start.",
    needs: ["jobs:read"],
    blocks: "All jobs with these keys",
  },
  runs_stalled: {
    harm: "stalled",
    what: "Runs wait, but nothing is under way that would continue them",
    remedy:
      "Run `baton doctor` for the server's loops. If it finds nothing else, cancel the run and retry it.",
    needs: ["runs:read"],
    blocks: "These runs",
  },
  schedule_stalled: {
    harm: "stalled",
    what: "Schedules have not succeeded for several of their periods",
    remedy:
      "Run `baton explain` on the schedule's latest job or run. The next tick that succeeds ends this entry.",
    needs: ["schedules:read"],
    blocks: "Their later ticks",
  },
  jobs_failing: {
    harm: "failures",
    what: "The attempts of jobs keep failing, and are still being retried",
    remedy: "Fix the cause that the error names, before the jobs run out of attempts.",
    ...OF_TASKS,
  },
  steps_failing: {
    harm: "failures",
    what: "Steps of durable functions are being retried again and again",
    remedy: "Read the step's error with `baton runs status`, and fix its cause.",
    needs: ["runs:read"],
    blocks: "Their runs",
  },
  jobs_dead: {
    harm: "failures",
    isKept: true,
    what: "Jobs have failed for good, and are in the dead-letter queue",
    remedy:
      "Fix the cause, and redrive the jobs to run them again. If a job is a step, retry its run instead. If the jobs need not run again, dismiss the entry: the jobs then stay dead.",
    ...OF_TASKS,
  },
  jobs_in_doubt: {
    harm: "effects",
    isKept: true,
    what: "Jobs that run at most once may have had their effects",
    remedy:
      "Look each job up at its service. If a job had no effect, redrive it by its id, which runs it again. Then dismiss the entry: the other jobs stay dead.",
    ...OF_TASKS,
  },
  cancelled_in_doubt: {
    harm: "effects",
    isKept: true,
    what: "Jobs that run at most once were cancelled, but may have had their effects",
    remedy:
      "Look each job up at its service. If the job had an effect that must not stay, undo the effect yourself. Then dismiss the entry.",
    needs: ["jobs:read"],
  },
  runs_failed: {
    harm: "failures",
    isKept: true,
    what: "Runs have failed for a reason other than a dead job, such as a timeout",
    remedy:
      "Fix the cause, and retry the runs. If the runs need not finish, dismiss the entry: they then stay failed.",
    needs: ["runs:read"],
  },
  failures_piling_up: {
    harm: "housekeeping",
    what: "Many dead jobs and failed runs have waited for over 30 days, and Baton keeps them until they are repaired or dismissed",
    remedy:
      "Repair or dismiss them: `baton risks dismiss --help` shows how to dismiss many at once. To let them expire unseen, set BATON_RETENTION_DEAD_DAYS.",
    needs: ["jobs:read", "runs:read"],
  },
  schedule_failing: {
    harm: "failures",
    what: "Schedules are failing",
    remedy: "Fix the cause. The next tick that succeeds removes this entry.",
    needs: ["schedules:read"],
  },
  schedule_ticks_missed: {
    harm: "failures",
    what: "Schedules have missed ticks while a deployment had made them inactive",
    remedy:
      "Replay the ticks. If other code has done their work, add --dismiss to the command. This entry ends after seven days.",
    needs: ["schedules:read"],
    isRoutine: true,
  },
  task_name_shared: {
    harm: "effects",
    what: "Workers define one task in different places",
    remedy:
      'If the function has moved, finish the deployment. Otherwise give one another name, with name="...".',
    needs: ["workers:read"],
    isItemized: true,
  },
  polled_before_restore: {
    harm: "effects",
    what: "A restore may have lost the reports of polled jobs",
    remedy:
      "If the worker has finished the task, report its result again. To run the task again now, report it as FAILED.",
    needs: ["jobs:read"],
    blocks: "These jobs, until their timeouts",
    isItemized: true,
  },
  value_lost: {
    harm: "effects",
    what: "Stored values are missing from the bucket",
    remedy:
      "Check BATON_VALUE_STORE on every server, and the permissions s3:ListBucketVersions and s3:GetObjectVersion. Otherwise restore the objects from a backup, or cancel that work.",
    needs: ["jobs:read"],
    blocks: "The jobs and runs that refer to them",
    severity: "error",
    isItemized: true,
  },
  item_set_aside: {
    harm: "stalled",
    what: "Background loops cannot process some items",
    remedy:
      "Fix the reason, or cancel or delete the item. The loop retries it by itself. `baton doctor` lists the items.",
    needs: ["jobs:read"],
    blocks: "These items",
    severity: "error",
    isItemized: true,
  },
  item_given_up: {
    harm: "failures",
    what: "Background loops gave up some items",
    remedy:
      "Fix the reason, then retry or resend the item if you still need it. `baton doctor` lists the items.",
    needs: ["jobs:read"],
    isItemized: true,
  },
  loop_stalled: {
    harm: "stalled",
    what: "Background loops are behind",
    remedy:
      "Fix the error, if there is one. Look for locks and long queries in pg_stat_activity, and check the load of the server and the database.",
    needs: ["servers:read"],
    blocks: "The work of these loops",
    severity: "error",
    isItemized: true,
  },
  loop_failing: {
    harm: "failures",
    what: "Background loops are failing",
    remedy:
      "Fix the cause; the loop retries by itself. The server's log has the details, with the field `loop`.",
    needs: ["servers:read"],
    isItemized: true,
  },
  check_failed: {
    harm: "stalled",
    what: "Some checks have failed, so this list may be incomplete",
    remedy:
      "Read the list again. If the checks keep failing, look for locks and long queries in pg_stat_activity.",
    needs: [],
    severity: "error",
  },
  approval_awaited: {
    harm: "housekeeping",
    what: "Approvals wait for a decision",
    remedy: "Approve or reject them.",
    needs: ["runs:read"],
    blocks: "Their runs",
    severity: "notice",
  },
  paused: {
    harm: "housekeeping",
    what: "Work is paused",
    remedy: "Resume the work when the reason for the pause is gone.",
    needs: ["holds:read"],
    severity: "notice",
  },
} as const satisfies Record<string, RiskRule>;

export type RiskKind = keyof typeof RULES;
export const RISKS: Readonly<Record<RiskKind, RiskRule>> = RULES;
export const RISK_KINDS = Object.keys(RULES).filter((kind): kind is RiskKind => kind in RULES);

export const KEPT_KINDS = RISK_KINDS.filter((kind) => RISKS[kind].isKept);

export function severityOf(kind: RiskKind): "error" | "warning" | "notice" {
  return RISKS[kind].severity ?? "warning";
}

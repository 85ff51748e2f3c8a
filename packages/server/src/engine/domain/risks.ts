/** The ways in which work can be lost, doubled or stuck. Each is a finding of `baton doctor`, and a label of `work_at_risk`. */
import type { Finding } from "../../base/finding.ts";

/** A shorter block of a worker is not reported. */
export const BLOCKED_MS_MIN = 30_000;

/** Also the error of such a job. */
export const MISMATCH_CODE = "template_mismatch";

export const RISKS = {
  undelivered: {
    what: "Notifications, events or broker messages were not delivered",
    remedy:
      "Read the reasons in `baton undelivered`, fix the cause, and run `baton undelivered resend`. An item stays at (resending) while no server runs its loop.",
  },
  undelivered_dropped: {
    what: "Loops deleted their oldest undelivered items to stay within the limits",
    remedy: "Fix the cause that `baton undelivered` shows. Deleted items cannot be resent.",
  },
  outbox_waiting: {
    what: "Outbox entries have waited for over 5 minutes",
    remedy:
      "Read their errors in `baton outbox list`. If nothing takes them, start a relay, or run `baton outbox install` and set BATON_OUTBOX=on.",
  },
  outbox_set_aside: {
    what: "Outbox entries were refused, and are quarantined",
    remedy: "Fix the cause that `baton outbox list` shows, and run `baton outbox retry`.",
  },
  messages_unread: {
    what: "Runs left messages unread, or may have",
    remedy: "Read the run's warnings. Retry a failed run, or send the messages again with new ids.",
  },
  webhook_failed: {
    what: "Webhook deliveries failed, and no retry has succeeded",
    remedy:
      "Fix the cause that `baton webhooks deliveries` shows, and redeliver them at the sender. GitHub does not retry.",
  },
  app_event_quarantined: {
    what: "App events have quarantined deliveries",
    remedy:
      "Fix the cause that `baton app-events get` shows, and run `baton app-events retry` or `dismiss`.",
  },
  subscription_undeclared: {
    what: "Subscriptions to app events are in force although the running code declares them differently, or not at all",
    remedy: "Remove or replace them: see `baton deployments` and `baton app-events subscriptions`.",
  },
  run_unsubscribed: {
    what: "App events cannot cancel or signal runs whose keys could not be computed",
    remedy:
      "Read the run's warnings. Correct runKey or the input, and cancel or signal these runs by their ids.",
  },
  publish_unroutable: {
    what: "AMQP exchanges dropped messages that no queue was bound to",
    remedy: "Bind a queue, or correct the routing key. Then rerun the EVENT tasks.",
  },
  subscription_gap: {
    what: "Plain NATS subscriptions started, and missed any message that was sent while no server listened",
    remedy: "Use JetStream: replace nats: with jsm: in the event handler.",
  },
  channel_deleted: {
    what: "Applying channels deleted others, or their rules",
    remedy: "If that was a mistake, apply one file with all channels and rules of the namespace.",
  },
  server_lost: {
    what: "Servers lost their lease. One that was killed may have lost its last half second of audit records",
    remedy: "Look for the cause in the server's log. Stop servers with SIGTERM.",
  },
  database_restored: {
    what: "The database may have gone back to an earlier state",
    remedy:
      "Submit the jobs again that were accepted after that state, and check for work that ran twice.",
  },
  attempt_lost: {
    what: "Tasks lost running attempts, so their work may run twice",
    remedy:
      "Look for crashed workers, database outages and short stop timeouts. Remove containers that a dead worker has left.",
  },
  handler_abandoned: {
    what: "Handlers ignored a timeout or a cancel. Unless they are isolated, they can run beside their retries",
    remedy: "Make the handler stop when it is aborted, or set isolate on the task.",
  },
  schedule_undeclared: {
    what: "Schedules still fire although their source no longer declares them",
    remedy: "Delete them with `baton schedules delete`, or give the worker a `source` and `prune`.",
  },
  task_undeclared: {
    what: "Tasks have left the running code, and still accept jobs",
    remedy: "Delete them with `baton tasks delete`, or give the worker a `source` and `prune`.",
  },
  declaration_refused: {
    what: "Declarations of the running code are not in force",
    remedy: "Read the reasons in `baton deployments`.",
  },
  template_mismatch: {
    what: "Jobs wait because another version's template has made their input, and it cannot be made again",
    remedy:
      'Start a worker of that version, or declare a template that fits: an entry of `on` with the filter "false" starts nothing new. Or cancel the work, and submit it again.',
  },
  applications_overlap: {
    what: "Several applications declare the same tasks or workflows, and can run each other's jobs",
    remedy:
      "Give each application a namespace of its own. If they are one application, give them the same `source`.",
  },
  key_blocked: {
    what: "Dead jobs block the later jobs of their ordered keys",
    remedy:
      "Fix the cause and run `baton dlq redrive <job>`, or `baton runs retry` for the job of a run. Or go on without the job: `baton dlq skip <job>`. For a quarantined app event, use `baton app-events retry` or `dismiss`.",
  },
  order_list_key: {
    what: "Jobs of these tasks have a list as their ordered key, so only those with equal lists keep their order",
    remedy:
      'To order by each member, give the limit a `sharedAs`. For one key of several parts, write "${input.a}/${input.b}".',
  },
  order_split: {
    what: "Ordered limits look alike but keep separate orders, so their jobs can overtake each other",
    remedy:
      "If they order the same things, give them the same `sharedAs`. Delete the limit of a task that no longer exists once its jobs are done.",
  },
  order_undeclared: {
    what: "Limits stay ordered although a worker does not declare that",
    remedy:
      "Finish the deployment. To end the order, declare `ordered: false`, or run `baton limits delete`.",
  },
  worker_blocked: {
    what: `Workers were blocked for over ${BLOCKED_MS_MIN / 1_000} s, and kept their jobs`,
    remedy: "Restart the worker if it is deadlocked, and set isolate on the task that blocks it.",
  },
  runs_deadlocked: {
    what: "Runs have asked or joined each other in a cycle for over a minute",
    remedy: "Cancel one of them, and give the ask or join a timeout.",
  },
  runs_paused: {
    what: "Runs were paused because their code cannot continue them",
    remedy:
      "Read the reason with `baton explain`, and deploy code that fits. Check deployments with `baton workflows check`.",
  },
} as const;

export type RiskKind = keyof typeof RISKS;

export interface Risk {
  readonly kind: RiskKind;
  /** Of the runs, tasks or other subjects that it concerns. */
  readonly count: number;
  /** The latest of them. */
  readonly examples: readonly string[];
}

export function riskFindings(risks: readonly Risk[]): readonly Finding[] {
  return risks.map(({ kind, count, examples }) => {
    const more = count > examples.length ? `, and ${count - examples.length} more` : "";
    const { what, remedy } = RISKS[kind];
    return {
      severity: "warning",
      check: `risk: ${kind}`,
      message: `${what}: ${examples.join(", ")}${more}.`,
      remedy,
    };
  });
}

/** Whether a worker ended an attempt in its handler's place. Released SDKs say so only in these words. */
export function isAbandoned({ message }: { readonly message: string }): boolean {
  return /the handler did not end (within|in time)/i.test(message);
}

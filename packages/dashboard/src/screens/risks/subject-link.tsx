import { Link, linkOptions } from "@tanstack/react-router";

import type { Risk } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";

export type Subject = Risk["subjects"][number];

/** Kinds that are repaired on a page of their own. */
const PAGES = new Map(
  Object.entries({
    approval_awaited: "/approvals",
    paused: "/paused",
    code_version_missing: "/deployments",
    applications_overlap: "/deployments",
    app_events_missed: "/subscriptions",
    declaration_inactive: "/deployments",
    declaration_refused: "/deployments",
    task_undeclared: "/deployments",
    subscription_undeclared: "/subscriptions",
    channel_deleted: "/channels",
    task_name_shared: "/cluster",
  } as const),
);

/** The name of a subject, as a link to the page where it is repaired. */
export function SubjectLink({
  kind,
  subject,
}: {
  readonly kind: string;
  readonly subject: Subject;
}) {
  const page = pageOf(kind, subject);
  const { name, limit, key, step, workflow } = subject;
  // Ids say little, and the page has them.
  const ofKey = key && limit && `key ${key} of ${limit}`;
  const text = visibleText(ofKey || (step && workflow ? `${step} of ${workflow}` : name));
  return page === undefined ? <strong>{text}</strong> : <Link {...page}>{text}</Link>;
}

function pageOf(kind: string, subject: Subject) {
  const { fingerprint, event, eventId, limit, runId, jobId, schedule, webhook, queue, task } =
    subject;
  const to = PAGES.get(kind);
  if (to) return linkOptions({ to });
  // The subject names one of its jobs as an example.
  if (kind === "jobs_failing" && task && subject.count > 1)
    return linkOptions({ to: "/jobs", search: { task, isRetrying: true } });
  if (fingerprint && task)
    return linkOptions({ to: "/errors/$fingerprint", params: { fingerprint }, search: { task } });
  if (event && eventId)
    return linkOptions({ to: "/app-events/event", search: { name: event, id: eventId } });
  if (limit) return linkOptions({ to: "/limits" });
  if (runId) return linkOptions({ to: "/runs/$id", params: { id: runId } });
  if (jobId) return linkOptions({ to: "/jobs/$id", params: { id: jobId } });
  if (schedule) return linkOptions({ to: "/schedules/$name", params: { name: schedule } });
  if (webhook)
    return linkOptions({
      to: "/webhooks/$name",
      params: { name: webhook },
      search: { outcome: "failed" },
    });
  if (queue) return linkOptions({ to: "/queues/$name", params: { name: queue } });
  if (task) return linkOptions({ to: "/jobs", search: { task } });
  return (subject.worker ?? subject.server) ? linkOptions({ to: "/cluster" }) : undefined;
}

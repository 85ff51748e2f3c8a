/** Every address of the dashboard and its screen. */
import {
  createRootRoute,
  createRoute,
  createRouter,
  lazyRouteComponent,
  retainSearchParams,
} from "@tanstack/react-router";
import { auditFilterOf } from "./api/audit.ts";
import { PAGES } from "./api/client.ts";
import { filterOf, parseSearch, searchText } from "./job-filter.ts";
import { runFilterOf, runViewOf, textsOf } from "./run/run-address.ts";
import { Jobs } from "./screens/jobs/jobs.tsx";
import { NotFound } from "./screens/not-found.tsx";
import { Home } from "./screens/overview.tsx";
import { Broken, Shell } from "./shell/shell.tsx";

/** Takes these parameters of an address, and no others. */
const texts =
  <Name extends string>(...names: readonly Name[]) =>
  (search: Readonly<Record<string, unknown>>): { readonly [One in Name]?: string } =>
    textsOf(search, names);

const root = createRootRoute({
  component: Shell,
  notFoundComponent: NotFound,
  errorComponent: Broken,
  validateSearch: texts("namespace"),
  search: { middlewares: [retainSearchParams<{ namespace?: string }>(["namespace"])] },
});
const getParentRoute = () => root;
/** Screens that few open first are files of their own, so that the first screen is there at once. */
const lazy = lazyRouteComponent;

const routes = [
  createRoute({
    getParentRoute,
    path: "/",
    component: Home,
    validateSearch: texts("task", "period"),
  }),
  createRoute({ getParentRoute, path: "/jobs", component: Jobs, validateSearch: filterOf }),
  createRoute({
    getParentRoute,
    path: "/jobs/new",
    component: lazy(() => import("./screens/jobs/new-job.tsx"), "NewJobScreen"),
    validateSearch: texts("task", "from"),
  }),
  createRoute({
    getParentRoute,
    path: "/jobs/$id",
    component: lazy(() => import("./screens/jobs/job.tsx"), "JobScreen"),
  }),
  createRoute({
    getParentRoute,
    path: "/bulk",
    component: lazy(() => import("./screens/errors/bulk-changes.tsx"), "BulkChanges"),
  }),
  createRoute({
    getParentRoute,
    path: "/bulk/$id",
    component: lazy(() => import("./screens/errors/bulk-change.tsx"), "BulkChangeScreen"),
  }),
  createRoute({
    getParentRoute,
    path: "/compare",
    component: lazy(() => import("./screens/jobs/compare.tsx"), "Compare"),
    validateSearch: texts("a", "b"),
  }),
  createRoute({
    getParentRoute,
    path: "/queues",
    component: lazy(() => import("./screens/queues/queues.tsx"), "Queues"),
  }),
  createRoute({
    getParentRoute,
    path: "/queues/$name",
    component: lazy(() => import("./screens/queues/queue.tsx"), "QueueScreen"),
    validateSearch: texts("period"),
  }),
  createRoute({
    getParentRoute,
    path: "/limits",
    component: lazy(() => import("./screens/queues/limits.tsx"), "Limits"),
  }),
  createRoute({
    getParentRoute,
    path: "/audit",
    component: lazy(() => import("./screens/access/audit.tsx"), "Audit"),
    validateSearch: auditFilterOf,
  }),
  createRoute({
    getParentRoute,
    path: "/paused",
    component: lazy(() => import("./screens/queues/paused.tsx"), "Paused"),
  }),
  createRoute({
    getParentRoute,
    path: "/tasks",
    component: lazy(() => import("./screens/queues/tasks.tsx"), "Tasks"),
    validateSearch: texts("period", "find"),
  }),
  createRoute({
    getParentRoute,
    path: "/tasks/$name",
    component: lazy(() => import("./screens/queues/task.tsx"), "TaskScreen"),
    validateSearch: texts("period"),
  }),
  createRoute({
    getParentRoute,
    path: "/runs",
    component: lazy(() => import("./screens/workflows/runs.tsx"), "Runs"),
    validateSearch: runFilterOf,
  }),
  createRoute({
    getParentRoute,
    path: "/runs/$id",
    component: lazy(() => import("./screens/runs/run.tsx"), "RunScreen"),
    validateSearch: runViewOf,
  }),
  createRoute({
    getParentRoute,
    path: "/workflows",
    component: lazy(() => import("./screens/workflows/workflows.tsx"), "Workflows"),
  }),
  createRoute({
    getParentRoute,
    path: "/workflows/$name",
    component: lazy(() => import("./screens/workflows/workflow.tsx"), "WorkflowScreen"),
    validateSearch: texts("version", "period"),
  }),
  createRoute({
    getParentRoute,
    path: "/workflows/$name/start",
    component: lazy(() => import("./screens/workflows/start-run.tsx"), "StartRun"),
    validateSearch: texts("version", "from"),
  }),
  createRoute({
    getParentRoute,
    path: "/schedules",
    component: lazy(() => import("./screens/schedules/schedules.tsx"), "Schedules"),
  }),
  createRoute({
    getParentRoute,
    // Not below /schedules, where it would hide the schedule that has this name.
    path: "/schedule-editor",
    component: lazy(() => import("./screens/schedules/schedule-edit.tsx"), "NewSchedule"),
    validateSearch: texts("task"),
  }),
  createRoute({
    getParentRoute,
    path: "/schedules/$name/edit",
    component: lazy(() => import("./screens/schedules/schedule-edit.tsx"), "EditSchedule"),
  }),
  createRoute({
    getParentRoute,
    path: "/schedules/$name",
    component: lazy(() => import("./screens/schedules/schedule.tsx"), "ScheduleScreen"),
  }),
  createRoute({
    getParentRoute,
    path: "/errors",
    component: lazy(() => import("./screens/errors/errors.tsx"), "Errors"),
    validateSearch: texts("finishedAfter", "task"),
  }),
  createRoute({
    getParentRoute,
    path: "/settings",
    component: lazy(() => import("./screens/access/settings.tsx"), "SettingsScreen"),
  }),
  createRoute({
    getParentRoute,
    path: "/deployments",
    component: lazy(() => import("./screens/deployments/deployments.tsx"), "Deployments"),
  }),
  createRoute({
    getParentRoute,
    path: "/cluster",
    component: lazy(() => import("./screens/cluster/cluster.tsx"), "Cluster"),
  }),
  createRoute({
    getParentRoute,
    path: "/search",
    component: lazy(() => import("./screens/search/search.tsx"), "SearchScreen"),
    validateSearch: texts("q", "kind"),
  }),
  createRoute({
    getParentRoute,
    path: "/errors/$fingerprint",
    component: lazy(() => import("./screens/errors/error.tsx"), "ErrorScreen"),
    validateSearch: texts("task", "finishedAfter"),
  }),
  createRoute({
    getParentRoute,
    path: "/approvals",
    component: lazy(() => import("./screens/approvals/approvals.tsx"), "Approvals"),
  }),
  createRoute({
    getParentRoute,
    path: "/workflow-editor",
    component: lazy(() => import("./screens/workflows/workflow-editor.tsx"), "WorkflowEditor"),
    validateSearch: texts("name", "version"),
  }),
  createRoute({
    getParentRoute,
    path: "/calendars",
    component: lazy(() => import("./screens/schedules/calendars.tsx"), "Calendars"),
  }),
  createRoute({
    getParentRoute,
    path: "/keys",
    component: lazy(() => import("./screens/access/keys.tsx"), "Keys"),
  }),
  createRoute({
    getParentRoute,
    path: "/sessions",
    component: lazy(() => import("./screens/access/sessions.tsx"), "Sessions"),
  }),
  createRoute({
    getParentRoute,
    path: "/secrets",
    component: lazy(() => import("./screens/access/secrets.tsx"), "Secrets"),
  }),
  createRoute({
    getParentRoute,
    path: "/channels",
    component: lazy(() => import("./screens/access/channels.tsx"), "ChannelsScreen"),
  }),
  createRoute({
    getParentRoute,
    path: "/webhooks",
    component: lazy(() => import("./screens/webhooks/webhooks.tsx"), "Webhooks"),
  }),
  createRoute({
    getParentRoute,
    path: "/webhooks/$name",
    component: lazy(() => import("./screens/webhooks/webhook.tsx"), "WebhookScreen"),
    validateSearch: texts("outcome"),
  }),
  createRoute({
    getParentRoute,
    path: "/app-events",
    component: lazy(() => import("./screens/app-events/app-events.tsx"), "AppEvents"),
    validateSearch: texts("name", "only"),
  }),
  createRoute({
    getParentRoute,
    // An id can be any text, so it is not a part of the path.
    path: "/app-events/event",
    component: lazy(() => import("./screens/app-events/app-event.tsx"), "AppEventScreen"),
    validateSearch: texts("name", "id"),
  }),
  createRoute({
    getParentRoute,
    path: "/subscriptions",
    component: lazy(() => import("./screens/app-events/subscriptions.tsx"), "Subscriptions"),
  }),
  createRoute({
    getParentRoute,
    path: "/workers/$id",
    component: lazy(() => import("./screens/cluster/worker.tsx"), "WorkerScreen"),
  }),
] as const;

export const router = createRouter({
  routeTree: root.addChildren(routes),
  basepath: PAGES.pathname,
  parseSearch,
  stringifySearch: searchText,
  scrollRestoration: true,
  // The screen of another job or schedule must not keep the forms and request ids of the previous one.
  defaultRemountDeps: ({ params }) => params,
  // The screen behind a link is there before the pointer is up.
  defaultPreload: "intent",
});

declare module "@tanstack/react-router" {
  interface Register {
    router: typeof router;
  }
}

/** Every form and every button of the dashboard that changes something. */
import type { TestContext } from "node:test";

import { task } from "@baton/sdk";
import type { Locator, Page } from "playwright-core";

import { aServer } from "../../server/test/cli.ts";
import { until } from "../../server/test/until.ts";
import { aNamespace, type Namespace } from "./a-namespace.ts";
import { answerAbout } from "./a-question.ts";
import type { Site } from "./a-site.ts";
import { typeOver } from "./a-visit.ts";

export interface Entry {
  readonly name: string;
  /** The file that has the form or button, below `src/screens`. */
  readonly source: string;
  /** The page below `/ui/`. `ID` stands for the text that `arrange` returns. */
  readonly page: string;
  readonly arrange?: (own: Namespace, test: TestContext) => Promise<unknown>;
  /** The buttons that lead to its dialog. Absent: it is on the page. */
  readonly opens?: readonly (string | RegExp)[];
  /** Texts by the labels of their fields. */
  readonly types?: Readonly<Record<string, string>>;
  readonly prepare?: (page: Page) => Promise<unknown>;
  readonly button: string;
  /** After one press, the response of this API path has this many matches. Absent: the server is not changed. */
  readonly effect?: readonly [path: string, pattern: RegExp, count: number];
  /** Its response holds a secret, so the server cannot give it again. */
  readonly isOnceOnly?: true;
}

const REASON = { "Reason (optional)": "An outage" };
const EVENT = "app-events/event?name=placed&id=first";
const ONE_JOB = ["jobs", /"task":"echo"/g, 1] as const;
const ONE_RUN = ["runs", /"workflow":/g, 1] as const;
const ONE_BULK_CHANGE = ["bulk-changes", /"matchedCount"/g, 1] as const;
const inHistory = (kind: string) =>
  ["runs/ID/history", new RegExp(`"kind":"${kind}"`, "g"), 1] as const;

const quarantine = (own: Namespace) => own.subscribe("payload.total > 0").then(own.emit);
const aLimit = (own: Namespace) => own.api("PUT", "limits/shops", { task: "echo", count: 3 });
const aSecret = (own: Namespace) =>
  own.api("PUT", "secrets/token", { value: "made up", tasks: [] });
const aFingerprint = async (own: Namespace) => {
  await own.aDeadJob();
  return (await own.client.errors()).groups[0]?.fingerprint;
};
const aBulkChange = async (own: Namespace, change: object) => {
  await own.aDelayedJob();
  const { id } = await own.api<{ id: string }>("POST", "bulk-changes", change);
  const path = `bulk-changes/${id}`;
  await until(async () => (await own.api<{ state: string }>("GET", path)).state === "done");
  return id;
};
const aSecondServer = async ({ site, name }: Namespace, test: TestContext) => {
  await aServer(test, {
    ...site.settings,
    DATABASE_URL: site.databaseUrl,
    BATON_SERVER_NAME: name,
  });
  return name;
};
const aMovableRun = async (own: Namespace) => {
  const old = await own.deploy("1");
  await own.aPinnedRun();
  await old.drain();
  await own.deploy("2");
};

export const ENTRIES: readonly Entry[] = [
  {
    name: "the first job",
    source: "jobs/first-job.tsx",
    page: "jobs",
    button: "Run the first job",
    effect: ONE_JOB,
  },
  {
    name: "a new job",
    source: "jobs/new-job.tsx",
    page: "jobs/new?task=echo",
    types: { Input: '{"cents":900}' },
    button: "Run",
    effect: ONE_JOB,
  },
  {
    name: "the redrive of a job",
    source: "jobs/job.tsx",
    page: "jobs/ID",
    arrange: (own) => own.aDeadJob(),
    button: "Redrive",
    effect: ["jobs/ID/attempts", /"startedAt"/g, 2],
  },
  {
    name: "the cancellation of a job",
    source: "jobs/job.tsx",
    page: "jobs/ID",
    arrange: (own) => own.aDelayedJob(),
    opens: ["Cancel"],
    types: REASON,
    button: "Cancel the job",
    effect: ["jobs/ID", /"cancelReason":"An outage"/g, 1],
  },
  {
    name: "the change of a job",
    source: "jobs/job-management.tsx",
    page: "jobs/ID",
    arrange: (own) => own.aDelayedJob(),
    opens: ["Change"],
    types: { "Priority: -100 to 100": "7" },
    button: "Change the job",
    effect: ["jobs/ID", /"priority":7/g, 1],
  },
  {
    name: "the deletion of a job",
    source: "jobs/job-management.tsx",
    page: "jobs/ID",
    arrange: (own) => own.aDeadJob(),
    opens: ["Delete"],
    button: "Delete the job",
    effect: ["jobs", /"task"/g, 0],
  },
  {
    name: "a saved view",
    source: "jobs/save-view.tsx",
    page: "jobs?task=echo",
    opens: ["Save this view"],
    types: { Name: "Echoes" },
    button: "Save",
  },
  {
    name: "the change of many jobs",
    source: "errors/bulk-dialog.tsx",
    page: "jobs?task=echo",
    arrange: (own) => own.aDelayedJob(),
    opens: ["Cancel all unfinished ones"],
    types: REASON,
    button: "Cancel them",
    effect: ONE_BULK_CHANGE,
  },
  {
    name: "the stop of a bulk change",
    source: "errors/bulk-change.tsx",
    page: "bulk/ID",
    arrange: (own) => aBulkChange(own, { kind: "cancel", filter: { task: "echo" } }),
    // A real change would be over before the page has loaded.
    prepare: async (page) => {
      const url = page.url().replace("/ui/bulk/", "/api/v1/bulk-changes/");
      const json = { ...(await (await page.request.get(url)).json()), state: "running" };
      await page.route(url, (route) => route.fulfill({ json }));
      await page.reload();
    },
    button: "Stop",
    effect: ["audit", /"operation":"\w*[sS]top\w*"/g, 1],
  },
  {
    name: "the dry run of an erasure",
    source: "errors/erase-button.tsx",
    page: "bulk",
    opens: ["Erase a tag"],
    types: { Tag: "t" },
    button: "Show what would be erased",
    effect: ONE_BULK_CHANGE,
  },
  {
    name: "an erasure",
    source: "errors/erase-button.tsx",
    page: "bulk/ID",
    arrange: (own) => aBulkChange(own, { kind: "erase", filter: { tag: "t" }, isDryRun: true }),
    opens: ["Erase"],
    types: REASON,
    button: "Erase it",
    effect: ["bulk-changes", /An outage/g, 1],
  },
  {
    name: "the mark of a known error",
    source: "errors/error.tsx",
    page: "errors/ID",
    arrange: aFingerprint,
    opens: ["Mark as known"],
    types: { "Note (optional)": "A ticket" },
    button: "Mark it",
    effect: ["jobs/errors", /A ticket/g, 1],
  },
  {
    name: "the removal of that mark",
    source: "errors/error.tsx",
    page: "errors/ID",
    arrange: async (own) => {
      const fingerprint = await aFingerprint(own);
      await own.api("PUT", `jobs/errors/${fingerprint}/known`, {});
      return fingerprint;
    },
    button: "Remove the mark",
    effect: ["jobs/errors", /"known":null/g, 1],
  },
  {
    name: "the dismissal of a risk",
    source: "risks/dismiss-button.tsx",
    page: "",
    arrange: (own) => own.aDeadJob(),
    opens: [/^Dismiss fail/],
    button: "Dismiss",
    effect: ["risks", /"jobs_dead"/g, 0],
  },
  {
    name: "the dismissal of many risks",
    source: "risks/dismiss-many-button.tsx",
    page: "",
    arrange: (own) => own.aDeadJob(),
    opens: ["What to do", "Dismiss by a filter"],
    types: { "Only if older than (days)": "0" },
    button: "Dismiss",
    effect: ["risks", /"jobs_dead"/g, 0],
  },

  {
    name: "a pause",
    source: "queues/pause-button.tsx",
    page: "schedules/report",
    arrange: (own) => own.aSchedule(),
    opens: ["Pause"],
    types: REASON,
    prepare: (page) => page.getByLabel("How long").selectOption("for an hour"),
    button: "Pause",
    effect: ["holds", /An outage/g, 1],
  },
  {
    name: "the end of a pause",
    source: "queues/resume-button.tsx",
    page: "paused",
    arrange: (own) => own.client.holds.pause("task", "echo"),
    button: "Resume echo",
    effect: ["holds", /echo/g, 0],
  },
  {
    name: "a limit",
    source: "queues/limit-dialog.tsx",
    page: "limits",
    opens: ["New limit"],
    types: { Name: "shops" },
    button: "Save",
    effect: ["limits", /"shops"/g, 1],
  },
  {
    name: "the deletion of a limit",
    source: "queues/limits.tsx",
    page: "limits",
    arrange: aLimit,
    opens: ["Delete shops"],
    button: "Delete the limit",
    effect: ["limits", /"shops"/g, 0],
  },
  {
    name: "the reset of a circuit breaker",
    source: "queues/tripped-breakers.tsx",
    page: "limits",
    async arrange(own) {
      const breaker = { failures: 1, probeMs: 3_600_000 };
      const pay = task({
        name: "pay",
        maxAttempts: 1,
        run: () => Promise.reject(new Error("503")),
      });
      await own.start({ tasks: [pay] });
      await own.api("PUT", "limits/bank", { task: "pay", breaker });
      await own.client.enqueue(pay, null);
      await until(async () => (await own.client.limits.listBreakers()).length > 0);
    },
    opens: ["Reset bank"],
    button: "Reset the breaker",
    effect: ["breakers", /"bank"/g, 0],
  },
  {
    name: "the skip of a job that blocks its key",
    source: "queues/blocked-key.tsx",
    page: "limits",
    arrange: (own) =>
      own.api("PUT", "limits/books", { task: "fail", ordered: true }).then(own.aDeadJob),
    opens: ["Skip"],
    button: "Skip",
    effect: ["limits", /"blockedBy":"/g, 0],
  },

  {
    name: "the first workflow",
    source: "workflows/first-workflow.tsx",
    page: "workflows",
    button: "Keep and run this workflow",
    effect: ONE_RUN,
  },
  {
    name: "a workflow",
    source: "workflows/workflow-editor.tsx",
    page: "workflow-editor",
    types: { Definition: "{ name: order, steps: { one: { pass: 1 } } }" },
    button: "Save",
    effect: ["workflows", /"version":1/g, 1],
  },
  {
    name: "a test run",
    source: "workflows/workflow-editor.tsx",
    page: "workflow-editor",
    button: "Test run",
    effect: ONE_RUN,
  },
  {
    name: "the deletion of a version",
    source: "workflows/workflow.tsx",
    page: "workflows/order",
    arrange: (own) => own.aWorkflow(),
    opens: ["Delete version 1"],
    button: "Delete",
    effect: ["workflows", /"order"/g, 0],
  },
  {
    name: "the start of a run",
    source: "workflows/start-run.tsx",
    page: "workflows/order/start",
    arrange: (own) => own.aWorkflow(),
    types: { Input: '{"cents":900}' },
    button: "Start",
    effect: ONE_RUN,
  },
  {
    name: "the change of many runs",
    source: "workflows/runs-dialog.tsx",
    page: "runs?workflow=order",
    arrange: (own) => own.aWaitingRun(),
    opens: ["Cancel all unfinished ones"],
    types: REASON,
    button: "Cancel them",
    effect: ["runs", /"state":"cancelled"/g, 1],
  },
  {
    name: "the retry of many runs",
    source: "workflows/retry-runs-dialog.tsx",
    page: "runs?workflow=order",
    arrange: (own) => own.aFailedRun(),
    opens: ["Retry all failed ones"],
    button: "Retry them",
    effect: inHistory("retried"),
  },
  {
    name: "the dismissal of many steps",
    source: "workflows/dismiss-dialog.tsx",
    page: "runs?hasUnresolved=true",
    arrange: (own) => own.anUnresolvedRun(),
    opens: ["Dismiss unresolved steps"],
    prepare: async (page) => {
      await page.getByLabel("1 × charge").check();
      await answerAbout(page, "the chosen steps", "I do not know").check();
    },
    button: "Dismiss 1 step",
    effect: inHistory("dismissed"),
  },
  {
    name: "the pause of a run",
    source: "runs/run-actions.tsx",
    page: "runs/ID",
    arrange: (own) => own.aWaitingRun(),
    opens: ["Pause"],
    types: REASON,
    button: "Pause",
    effect: inHistory("paused"),
  },
  {
    name: "the end of a run's pause",
    source: "runs/run-actions.tsx",
    page: "runs/ID",
    arrange: async (own) => {
      const id = await own.aWaitingRun();
      await own.client.runs.pause(id);
      return id;
    },
    button: "Resume",
    effect: inHistory("resumed"),
  },
  {
    name: "the cancellation of a run",
    source: "runs/run-actions.tsx",
    page: "runs/ID",
    arrange: (own) => own.aWaitingRun(),
    opens: ["Cancel"],
    types: REASON,
    button: "Cancel the run",
    effect: ["runs", /"state":"cancelled"/g, 1],
  },
  {
    name: "the deletion of a run",
    source: "runs/run-actions.tsx",
    page: "runs/ID",
    arrange: (own) => own.aFailedRun(),
    opens: ["Delete this run"],
    button: "Delete",
    effect: ["runs", /"order"/g, 0],
  },
  {
    name: "the restart of a run",
    source: "runs/repair-dialog.tsx",
    page: "runs/ID",
    arrange: (own) => own.aFailedRun(),
    opens: ["Restart"],
    types: { Input: '{"cents":900}' },
    button: "Restart the run",
    effect: inHistory("restarted"),
  },
  {
    name: "the dismissal of a step",
    source: "runs/run-unresolved.tsx",
    page: "runs/ID",
    arrange: (own) => own.anUnresolvedRun(),
    opens: ["Dismiss charge"],
    prepare: (page) => answerAbout(page, "charge", "I do not know").check(),
    button: "Dismiss the step",
    effect: inHistory("dismissed"),
  },
  {
    name: "a signal",
    source: "runs/step-actions.tsx",
    page: "runs/ID?step=paid",
    arrange: (own) => own.aWaitingRun(),
    opens: ["Send the signal"],
    types: { Payload: '{"cents":900}' },
    button: "Send",
    effect: ["runs/ID/steps/paid", /"cents":900/g, 1],
  },
  {
    name: "an approval",
    source: "approvals/request.tsx",
    page: "approvals",
    arrange: (own) => own.aRun({ ask: { approval: {} } }),
    opens: ["Approve"],
    types: { "Comment (optional)": "Checked" },
    button: "Approve",
    effect: ["runs/ID/steps/ask", /Checked/g, 1],
  },

  {
    name: "a schedule",
    source: "schedules/schedule-edit.tsx",
    page: "schedule-editor?task=echo",
    types: { Name: "report" },
    button: "Save",
    effect: ["schedules", /"name":"report"/g, 1],
  },
  {
    name: "Run now",
    source: "schedules/schedule.tsx",
    page: "schedules/report",
    arrange: (own) => own.aSchedule(),
    button: "Run now",
    effect: ONE_JOB,
  },
  {
    name: "the deletion of a schedule",
    source: "schedules/schedule.tsx",
    page: "schedules/report",
    arrange: (own) => own.aSchedule(),
    opens: ["Delete report"],
    button: "Delete",
    effect: ["schedules", /report/g, 0],
  },
  {
    name: "a backfill",
    source: "schedules/backfill.tsx",
    page: "schedules/report",
    arrange: (own) => own.aSchedule(),
    opens: ["Backfill"],
    types: { From: "2023-06-01T00:00", To: "2024-06-01T00:00" },
    prepare: (page) => page.getByLabel("Run all ticks").check(),
    button: "Run the ticks",
    effect: ONE_JOB,
  },
  {
    name: "a calendar",
    source: "schedules/calendars.tsx",
    page: "calendars",
    opens: ["New calendar"],
    types: { Definition: "{ name: feasts, yearlyDates: [12-25] }" },
    button: "Save",
    effect: ["calendars", /"feasts"/g, 1],
  },
  {
    name: "the deletion of a calendar",
    source: "schedules/calendars.tsx",
    page: "calendars",
    arrange: (own) => own.api("PUT", "calendars/feasts", { yearlyDates: ["12-25"] }),
    opens: ["Delete feasts"],
    button: "Delete",
    effect: ["calendars", /"feasts"/g, 0],
  },

  {
    name: "the replay of an event",
    source: "app-events/app-event.tsx",
    page: EVENT,
    arrange: (own) => own.emit().then(() => own.subscribe("true")),
    button: "Replay",
    effect: ONE_JOB,
  },
  {
    name: "the retry of an event",
    source: "app-events/app-event.tsx",
    page: EVENT,
    arrange: (own) => quarantine(own).then(() => own.subscribe("true")),
    button: "Retry",
    effect: ONE_JOB,
  },
  {
    name: "the dismissal of an event",
    source: "app-events/app-event.tsx",
    page: EVENT,
    arrange: quarantine,
    opens: ["Dismiss the quarantined deliveries"],
    button: "Dismiss",
    effect: ["app-events/placed/first", /"state":"dismissed"/g, 1],
  },
  {
    name: "the deletion of an event",
    source: "app-events/app-event.tsx",
    page: EVENT,
    arrange: (own) => own.emit(),
    opens: ["Delete this event"],
    button: "Delete",
    effect: ["app-events", /"placed"/g, 0],
  },
  {
    name: "the deletion of many events",
    source: "app-events/app-events.tsx",
    page: "app-events?name=placed",
    arrange: (own) => own.emit(),
    opens: ["Delete all events named placed"],
    button: "Delete",
    effect: ["app-events", /"placed"/g, 0],
  },
  {
    name: "the deletion of a subscription",
    source: "app-events/subscriptions.tsx",
    page: "subscriptions",
    arrange: (own) => own.subscribe("true"),
    opens: [/^Delete/],
    button: "Delete",
    effect: ["app-subscriptions", /"placed"/g, 0],
  },

  {
    name: "a secret",
    source: "access/secrets.tsx",
    page: "secrets",
    opens: ["New secret"],
    types: { Name: "token", Value: "made up", "Only these tasks": "echo" },
    button: "Save",
    effect: ["secrets", /"token"/g, 1],
  },
  {
    name: "the deletion of a secret",
    source: "access/secrets.tsx",
    page: "secrets",
    arrange: aSecret,
    opens: ["Delete token"],
    button: "Delete",
    effect: ["secrets", /"token"/g, 0],
  },
  {
    name: "the channels",
    source: "access/channels.tsx",
    page: "channels",
    arrange: (own) =>
      own.api("PUT", "channels", { channels: [own.site.webhook.channel], rules: [] }),
    opens: ["Edit channels and rules"],
    types: { Definition: "{ channels: [], rules: [] }" },
    button: "Save",
    effect: ["channels", /"ops"/g, 0],
  },
  {
    name: "the test of a channel",
    source: "access/channels.tsx",
    page: "channels",
    arrange: (own) =>
      own.api("PUT", "channels", { channels: [own.site.webhook.channel], rules: [] }),
    button: "Send a test to ops",
    effect: ["deliveries", /"outcome"/g, 1],
  },
  {
    name: "an API key",
    source: "access/keys.tsx",
    page: "keys",
    opens: ["New key"],
    types: { "Person or service": "carla" },
    prepare: (page) => page.getByLabel("viewer").check(),
    button: "Create",
    effect: ["keys", /"name":"carla"/g, 1],
    isOnceOnly: true,
  },
  {
    name: "the revocation of a key",
    source: "access/keys.tsx",
    page: "keys",
    arrange: (own) => own.site.aKey({ name: "dora", roles: ["viewer"] }),
    opens: ["Revoke dora"],
    button: "Revoke",
    effect: ["keys", /"revokedAt":"/g, 1],
  },
  {
    name: "the end of a session",
    source: "access/sessions.tsx",
    page: "sessions",
    arrange: async ({ site }) =>
      site.api("POST", "session", { apiKey: await site.aKey({ name: "emil", roles: ["viewer"] }) }),
    opens: ["End the session of emil"],
    button: "End",
    effect: ["sessions", /emil/g, 0],
  },

  {
    name: "the drain of a server",
    source: "cluster/servers.tsx",
    page: "cluster",
    arrange: aSecondServer,
    opens: ["Drain ID"],
    button: "Drain",
    effect: ["servers", /"name":"ID"[^}]*"isDraining":true/g, 1],
  },
  {
    name: "the end of a drain",
    source: "cluster/servers.tsx",
    page: "cluster",
    arrange: async (own, test) => {
      await own.api("POST", `servers/${await aSecondServer(own, test)}/drain`, {});
      return own.name;
    },
    button: "End maintenance ID",
    effect: ["servers", /"name":"ID"[^}]*"isDraining":false/g, 1],
  },
  {
    name: "the choice of a version",
    source: "deployments/current-version.tsx",
    page: "deployments",
    arrange: (own) => own.deploy("1"),
    opens: ["Set as current"],
    button: "Set as current",
    effect: ["deployments", /"currentVersions":\[\{/g, 1],
  },
  {
    name: "the removal of that choice",
    source: "deployments/current-version.tsx",
    page: "deployments",
    arrange: (own) => own.deploy("1").then(() => own.client.deployments.setCurrent("shop", "1")),
    opens: ["Follow the newest version"],
    button: "Follow",
    effect: ["deployments", /"currentVersions":\[\]/g, 1],
  },
  {
    name: "the share of a version",
    source: "deployments/canary.tsx",
    page: "deployments",
    arrange: (own) => own.deploy("1"),
    opens: ["Release a canary"],
    types: { "New version": "2", Percent: "5" },
    button: "Set the share",
    effect: ["deployments", /"sharePercent":5/g, 1],
  },
  {
    name: "the abort of a share",
    source: "deployments/canary.tsx",
    page: "deployments",
    arrange: (own) => own.deploy("1").then(() => own.client.deployments.share("shop", "2", 5)),
    opens: ["Abort"],
    button: "Abort",
    effect: ["deployments", /"aborted":\[\{/g, 1],
  },
  {
    name: "the move of the runs of an aborted version",
    source: "deployments/canary.tsx",
    page: "deployments",
    arrange: async (own) => {
      await own.deploy("1");
      await own.client.deployments.share("shop", "2", 100);
      await own.deploy("2");
      await own.aPinnedRun();
      await own.client.deployments.abort("shop", "2");
    },
    opens: ["Move the runs to version 1"],
    button: "Move the runs",
    effect: ["deployments", /"aborted":\[\{/g, 0],
  },
  {
    name: "the reset of an override",
    source: "deployments/deployments.tsx",
    page: "deployments",
    arrange: (own) =>
      own
        .deploy("1")
        .then(() => own.client.limits.set({ name: "charge/limit", task: "charge", count: 9 })),
    opens: ["Reset the limit charge/limit"],
    button: "Reset",
    effect: ["limits", /"count":2/g, 1],
  },
  {
    name: "the dry run of a move",
    source: "deployments/move-dialog.tsx",
    page: "deployments",
    arrange: aMovableRun,
    opens: ["Move runs"],
    button: "Dry run",
  },
  {
    name: "the move of pinned runs",
    source: "deployments/move-dialog.tsx",
    page: "deployments",
    arrange: aMovableRun,
    opens: ["Move runs", "Dry run"],
    button: "Move",
    effect: ["runs?pinnedVersion=commit-2", /"workflow":"ship"/g, 1],
  },
];

export function buttonIn(scope: Page | Locator, name: string | RegExp): Locator {
  return scope.getByRole("button", { name, exact: true });
}

/** A field by the start of its label, or the editor with that label. */
export function fieldIn(scope: Page | Locator, label: string): Locator {
  const start = new RegExp(`^${label.replaceAll(/[()]/g, "\\$&")}`);
  const isEditor = ["Input", "Definition", "Payload"].includes(label);
  // A textarea stands in for the editor until it has loaded.
  return scope
    .getByLabel(start)
    .and(scope.locator(isEditor ? "[contenteditable]" : "input, textarea"));
}

export async function typeInto(field: Locator, text: string): Promise<void> {
  if ((await field.getAttribute("contenteditable")) === null) await field.fill(text);
  else await typeOver(field, text);
}

/** Opens the form of an entry in a namespace of its own, and fills it in, unless `isBlank`. */
export async function openEntry(test: TestContext, site: Site, entry: Entry, isBlank = false) {
  const own = await aNamespace(test, site);
  const arranged = await entry.arrange?.(own, test);
  const withId = (text: string) =>
    typeof arranged === "string" ? text.replace("ID", arranged) : text;
  const page = await site.visit(test, own.within(withId(entry.page)), {
    // Browsers report every failed request as an error.
    tolerated: /ERR_FAILED|status of (?:40[049]|50[234])/,
  });
  for (const name of entry.opens ?? [])
    await buttonIn(page, typeof name === "string" ? withId(name) : name).click();
  const dialog = page.getByRole("dialog");
  if (entry.opens !== undefined) await dialog.waitFor();
  if (!isBlank) {
    for (const [label, text] of Object.entries(entry.types ?? {}))
      await typeInto(fieldIn(entry.opens === undefined ? page : dialog, label), text);
    await entry.prepare?.(page);
  }
  const scope = (await dialog.count()) > 0 ? dialog : page.getByRole("main");
  return { own, page, scope, withId, button: buttonIn(scope, withId(entry.button)) };
}

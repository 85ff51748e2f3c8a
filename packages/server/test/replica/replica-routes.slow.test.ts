/** Calls every route and method, and asks the standby's own log which of them have reached it. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { it } from "node:test";

import { pino } from "pino";

import { startEventHandlers } from "../../src/compat/start-events.ts";
import { CAPABILITIES } from "../access/calls/cases.ts";
import type { Call, Case } from "../access/calls/call.ts";
import {
  CONDUCTOR_CHANGES,
  CONDUCTOR_READS,
  haveConductorDefinitions,
} from "../access/calls/conductor.ts";
import { openDoors } from "../access/calls/doors.ts";
import { markedVariants } from "../access/marked-tenant.ts";
import { twoNamespaces } from "../access/two-namespaces.ts";
import { present } from "../engine/a-job.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aReplica, reach } from "./a-replica.ts";

/** Add only a route that decides nothing by what it reads. */
const ON_STANDBY = [
  "/baton.v1.AccessService/ListAudit",
  "/baton.v1.AppEventService/List",
  "/baton.v1.BulkChangeService/List",
  "/baton.v1.ChannelService/ListDeliveries",
  "/baton.v1.JobService/Count",
  "/baton.v1.JobService/List",
  "/baton.v1.JobService/ListErrors",
  "/baton.v1.JobService/Search",
  "/baton.v1.NamespaceService/ListUndelivered",
  "/baton.v1.QueueService/List",
  "/baton.v1.RunService/Count",
  "/baton.v1.RunService/List",
  "/baton.v1.RunService/ListUnresolved",
  "/baton.v1.ScheduleService/List",
  "/baton.v1.ScheduleService/ListTicks",
  "/baton.v1.WebhookService/ListDeliveries",
  "/baton.v1.WorkflowService/List",
  "/orchestrator.Orchestrator/ListJobs",
  "/proto.MasterService/GetClusterHealth",
  "/proto.MasterService/ListDLQ",
  "/proto.MasterService/ListJobs",
  "GET /api/admin/task/{type}",
  "GET /api/scheduler/scheduled/workflows",
  "GET /api/scheduler/scheduled/workflows/executions",
  "GET /api/scheduler/schedules",
  "GET /api/scheduler/schedules/search",
  "GET /api/scheduler/schedules/{name}/executions",
  "GET /api/scheduler/search/executions",
  "GET /api/scheduling/metadata/scheduleWf",
  "GET /api/tasks/queue/all",
  "GET /api/tasks/queue/all/verbose",
  "GET /api/tasks/queue/size",
  "GET /api/tasks/queue/sizes",
  "GET /api/tasks/search",
  "GET /api/tasks/search-v2",
  "GET /api/v1/app-events",
  "GET /api/v1/audit",
  "GET /api/v1/bulk-changes",
  "GET /api/v1/deliveries",
  "GET /api/v1/jobs",
  "GET /api/v1/jobs/count",
  "GET /api/v1/jobs/errors",
  "GET /api/v1/jobs/history",
  "GET /api/v1/jobs/redrive-preview",
  "GET /api/v1/queues",
  "GET /api/v1/runs",
  "GET /api/v1/runs/count",
  "GET /api/v1/runs/unresolved",
  "GET /api/v1/schedules",
  "GET /api/v1/schedules/{name}/ticks",
  "GET /api/v1/search",
  "GET /api/v1/statistics/queues",
  "GET /api/v1/statistics/tasks",
  "GET /api/v1/statistics/workflows",
  "GET /api/v1/undelivered",
  "GET /api/v1/webhooks/{name}/deliveries",
  "GET /api/v1/workflows",
  "GET /api/workflow/running/{name}",
  "GET /api/workflow/search",
  "GET /api/workflow/search-by-tasks",
  "GET /api/workflow/search-by-tasks-v2",
  "GET /api/workflow/search-v2",
  "GET /api/workflow/{name}/correlated/{correlationId}",
  "POST /api/workflow/{name}/correlated",
];
const PROBING = ["/baton.v1.ServerService/Diagnose", "GET /api/v1/diagnosis"];

const callsOf = ({ shows = [], changes = [], same = [], others = [], renew }: Case): Call[] =>
  [...shows, ...changes, ...same, ...others].map((call) => ({ ...(renew && { renew }), ...call }));

it("sends lists, searches and charts to the standby, and no other call or loop", async (t) => {
  const cleanup = testCleanup(t);
  const { db, engine, replica, standby, statementCount } = await aReplica(cleanup);
  const doors = await openDoors(cleanup, { db, engine });
  const logger = pino({ level: "silent" });
  cleanup.after(
    startEventHandlers(engine, { queues: new Map(), payloadBytesMax: 1_000_000, logger }),
  );
  const reached = new Set<string>();

  const groups = Object.values(CAPABILITIES).flatMap((cases) => Object.values(cases).map(callsOf));

  for (const calls of [CONDUCTOR_READS, CONDUCTOR_CHANGES, ...groups]) {
    let { theirs } = await twoNamespaces(doors);
    if (calls === CONDUCTOR_CHANGES) await haveConductorDefinitions(theirs, doors);
    if (calls === CONDUCTOR_READS)
      theirs = present((await markedVariants(theirs, doors)).variants[0]);
    for (const { through, ask, renew } of calls) {
      theirs = { ...theirs, ...(await renew?.(theirs, doors)) };
      // On a busy machine, the standby can be too late for one try.
      await until(async () => {
        if (replica.standbys[0]?.state !== "in_use") await reach(replica, "in_use");
        const [count, { primary }] = [await statementCount(), { ...replica.counts }];
        await ask(theirs, theirs, doors);
        if ((await statementCount()) > count) reached.add(through);
        return replica.counts.primary === primary;
      });
    }
  }

  assert.deepEqual(reached, new Set([...ON_STANDBY, ...PROBING]));
  // These mean something else on a standby, or decide about access.
  const forbidden =
    /read-only transaction|pg_stat_|last_value|event_horizon|pg_current_|baton\.(credential|role|\w*receipt)\b/;
  const statements = (await readFile(standby.logFile, "utf8")).split(/statement: |execute /);
  const others = statements
    // The probe for warnings asks the standby about its own sessions.
    .filter((text) => !text.includes("as old_snapshot"))
    // The list of a webhook's deliveries decides nothing by a receipt. It only finds the event that it shows.
    .map((text) => text.replace(/baton\.receipt\s+join baton\.app_event as event/, ""));
  assert.deepEqual(
    new Set(others.filter((text) => forbidden.test(text)).map((text) => text.slice(0, 300))),
    new Set(),
  );
});

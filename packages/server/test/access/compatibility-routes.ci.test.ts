/**
 * No compatibility API lets a caller do what the native API refuses. Each route and method is called with a key that has every permission
 * except that of its native equivalent. Both calls must be denied, and the audit log must show that nothing has changed.
 */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, beforeEach, describe, it } from "node:test";

import { DECLARATIONS, type OperationName } from "../../src/app/operations.ts";
import type { Permission } from "../../src/base/scope.ts";
import { anEngine, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { present } from "../engine/a-job.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { allExcept, type Call, type Case } from "./calls/call.ts";
import { CASES } from "./calls/cases.ts";
import { CONDUCTOR_CHANGES, CONDUCTOR_READS, haveConductorDefinitions } from "./calls/conductor.ts";
import { openDoors, SECRET_KEYS, type Doors } from "./calls/doors.ts";
import { twoNamespaces, type BusyTenant } from "./two-namespaces.ts";

const NATIVE = /^\/baton\.|^\S+ \/($|(api\/v1|webhooks|approvals|ui|docs|ready|health)\b)/;

/**
 * The native operations that do what a route does. The first pattern that matches applies. This restates the manual, and must not be
 * derived from what the routes call. Several operations: the route does one of them, depending on its target. None: it neither shows nor
 * changes anything that is stored. `by body`: the operation under which calls/cases.ts lists the call.
 */
const EQUIVALENTS: readonly (readonly [RegExp, readonly OperationName[] | "by body"])[] = [
  [/\/(health|token|validate)$|\/api\/version$|\/tasks\/queue\/requeue\//, []],
  [/^GET \/api\/secrets\/\{name\}$/, []],
  [/ \/api\/(jobs|job-status\/\{id\})$/, "by body"],

  [/^POST \/job$|\/Submit(Job|Task)$/, ["submit"]],
  [/^GET \/job\/|\/Get(Job|Task)Status$|\/List(Jobs|DLQ)$/, ["jobGet"]],
  [/\/CancelJob$/, ["cancel"]],
  [/\/RetryFromDLQ$/, ["redrive"]],
  [/\/(cluster\/status|scheduler\/managers|GetClusterHealth|JoinCluster)$/, ["serverList"]],
  [/\/(failover\/status|ListWorkers)$|\/polldata/, ["workerList"]],
  [/\/(RegisterWorker|(Send)?Heartbeat|ReportResult)$/, ["workerConnect"]],
  [/\/(PullJob|CompleteJob|StreamLogs)$/, ["workerConnect"]],

  [/^GET .*\/tags$|^GET \/api\/(metadata\/workflow|event|environment|schema)/, ["workflowList"]],
  [/\/tags$| \/api\/(metadata\/workflow|environment|schema)/, ["workflowPut"]],
  [/^GET \/api\/metadata\/taskdefs/, ["taskList"]],
  [/^DELETE \/api\/metadata\/taskdefs/, ["taskDelete"]],
  [/ \/api\/metadata\/taskdefs$/, ["taskPut"]],
  [/^DELETE \/api\/event\//, ["appSubscriptionDelete"]],
  [/ \/api\/event$/, ["appSubscriptionPut"]],
  [/ \/api\/secrets$|\/exists$/, ["secretList"]],
  [/^PUT \/api\/secrets\//, ["secretPut"]],
  [/^DELETE \/api\/secrets\//, ["secretDelete"]],

  [/ \/api\/scheduler\/.*\/pause$/, ["schedulePause"]],
  [/ \/api\/scheduler\/.*\/resume$/, ["scheduleResume"]],
  [/^GET \/api\/schedul/, ["scheduleList"]],
  [/^DELETE \/api\/schedul/, ["scheduleDelete"]],
  [/ \/api\/schedul/, ["schedulePut"]],

  [/ \/api\/tasks\/(poll\/|update-v2$)|\/task\/\{taskId\}\/\{status\}$/, ["workerConnect"]],
  [/^POST \/api\/tasks$/, ["workerConnect", "runSignal"]],
  [/^POST \/api\/tasks\/\{taskId\}\/log$/, ["workerConnect", "runSkip"]],
  [/^POST \/api\/(tasks|queue\/update)\/\{workflowId\}\//, ["runSignal"]],
  [/^GET \/api\/tasks\/\{taskId\}\/log$/, ["logList"]],
  [/^GET \/api\/(tasks|admin\/task)\/|\/search-by-tasks/, ["jobGet", "runGet"]],

  [/^GET \/api\/workflow\/|\/(search|correlated)$|\/decide\/| \/api\/admin\//, ["runGet"]],
  [/ \/api\/workflow\/.*remove$/, ["jobDelete"]],
  [/^DELETE \/api\/workflow\/\{id\}$| \/api\/workflow\/bulk\/terminate$/, ["runCancel"]],
  [/ \/api\/workflow\/.*\/pause$/, ["runPause"]],
  [/ \/api\/workflow\/.*\/resume$/, ["runResume"]],
  [/ \/api\/workflow\/.*\/retry$/, ["runRetry"]],
  [/ \/api\/workflow\/.*\/restart$/, ["runRestart"]],
  [/ \/api\/workflow\/.*\/rerun$/, ["runRerun"]],
  [/ \/api\/workflow\/.*\/skiptask\//, ["runSkip"]],
  [/ \/api\/workflow\/.*\/resetcallbacks$/, ["jobChange"]],
  [/^POST \/api\/workflow($|\/(\{name\}$|execute\/|test$))/, ["runStart"]],
];

const OPERATIONS = Object.keys(CASES).filter((name): name is OperationName => name in CASES);

const WAYS = [
  ...OPERATIONS.flatMap((name) => callsOf(CASES[name]).map((call) => ({ call, listed: [name] }))),
  ...[...CONDUCTOR_READS, ...CONDUCTOR_CHANGES].map((call) => ({ call, listed: [] })),
]
  .filter(({ call }) => !NATIVE.test(call.through))
  .map(({ call, listed }) => {
    const [, found] = EQUIVALENTS.find(([pattern]) => pattern.test(call.through)) ?? [];
    return { call, equivalents: found === "by body" ? listed : found };
  });

describe("the compatibility APIs", () => {
  const cleanup = suiteCleanup();
  let engine: StartedEngine;
  let doors: Doors;
  let tenant: BusyTenant;
  before(async () => {
    const db = await aDatabase(cleanup);
    const options = { access: {}, audit: "database", secretKeys: SECRET_KEYS };
    engine = await anEngine(db, cleanup, options);
    doors = await openDoors(cleanup, { db, engine });
    const { theirs } = await twoNamespaces(doors);
    const { key } = await engine.operations.keyCreate({ name: "owner", roles: ["admin"] });
    const ids = { execution: theirs.executionId, task: `${theirs.executionId}_s1` };
    tenant = { ...theirs, authorization: key, ids };
    await haveConductorDefinitions(tenant, doors);
  });
  beforeEach(() => tenant.heartbeat());

  const aKeyWithout = async (names: readonly OperationName[]): Promise<string> => {
    const missing = names.flatMap((name): readonly Permission[] => {
      const { permission } = DECLARATIONS[name];
      return permission === "none" ? [] : [permission];
    });
    await engine.operations.rolePut({ name: "narrow", permissions: allExcept(missing) });
    return (await engine.operations.keyCreate({ name: "narrow", roles: ["narrow"] })).key;
  };

  it("have no route or method whose native equivalent is unknown", () => {
    const known = WAYS.filter(({ equivalents }) => equivalents).map(({ call }) => call.through);

    const unknown = [...doors.routes, ...doors.methods].filter(
      (way) => !NATIVE.test(way) && !known.includes(way),
    );

    assert.deepEqual(unknown, []);
  });

  for (const { call, equivalents = [] } of WAYS) {
    if (equivalents.length === 0) continue;
    it(`deny ${call.through} like ${equivalents.join(" and ")}`, async () => {
      const theirs = { ...tenant, ...(await call.renew?.(tenant, doors)), workerId: randomUUID() };
      const caller = { ...theirs, authorization: await aKeyWithout(equivalents) };
      const natives = equivalents.map((name) =>
        present(callsOf(CASES[name]).find(({ through }) => NATIVE.test(through))),
      );

      for (const { through, ask } of [...natives, call]) {
        const { outcome, text } = await ask(caller, theirs, doors);
        assert.equal(outcome, "refused", `${through}: ${text}`);
        assert.match(text, /permission/i, through);
      }
    });
  }

  it("have changed nothing before they denied these calls", async () => {
    const { operations } = engine;
    await operations.queuePause("last", undefined);
    const filter = { operation: "queuePause", object: "last" };
    await until(async () => (await operations.auditList({ filter })).items.length > 0);

    const { items } = await operations.auditList({ filter: { caller: "narrow" }, limit: 1_000 });

    assert.ok(items.length > 0);
    assert.deepEqual(
      items.filter(({ result }) => result !== "permission_denied"),
      [],
    );
  });
});

function callsOf({ shows = [], changes = [], same = [], others = [] }: Case): readonly Call[] {
  return [...shows, ...changes, ...same, ...others];
}

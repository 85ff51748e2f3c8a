/** No namespace sees or changes anything of another, and every caller meets the policy that an operation declares. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import { BUILT_IN_ROLES } from "../../src/access/domain/access.ts";
import { DECLARATIONS, type OperationName } from "../../src/app/operations.ts";
import { PERMISSIONS, type Permission } from "../../src/base/scope.ts";
import { anEngine, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { allExcept, named, rest, type Call } from "./calls/call.ts";
import { CASES } from "./calls/cases.ts";
import { openDoors, SECRET_KEYS, type Doors } from "./calls/doors.ts";
import { tryCalls } from "./try-calls.ts";
import { twoNamespaces, type BusyTenant, type Tenant } from "./two-namespaces.ts";

type Rule = (typeof DECLARATIONS)[OperationName];

/** The routes of scheduledwf, in the order in which a namespace uses them. Each calls several operations. */
const SCHEDULED = "only-theirs";
const SCHEDULING_SET_UP = [
  rest("POST /api/metadata/workflow", {
    body: { name: SCHEDULED, tasks: [{ name: "t", taskReferenceName: "t", type: "SIMPLE" }] },
  }),
  rest("POST /api/scheduling/metadata/scheduleWf", {
    body: { wfName: SCHEDULED, status: "RUN", cronExpression: "0 0 0 1 1 ? 2090" },
  }),
];
const SCHEDULING_READS = [
  rest("GET /api/scheduling/metadata/scheduleWf"),
  rest("GET /api/scheduling/metadata/scheduleWf/{name}", named(SCHEDULED)),
  rest("GET /api/scheduler/scheduled/workflows", { query: `?name=${SCHEDULED}` }),
  rest("GET /api/scheduler/scheduled/workflows/executions", { query: `?name=${SCHEDULED}` }),
];
const SCHEDULING_SHUTDOWN = rest("PUT /api/scheduling/metadata/scheduleWf/{name}", {
  ...named(SCHEDULED),
  query: "?status=SHUTDOWN",
});
const SCHEDULING_MANAGERS = rest("GET /api/scheduler/managers");

describe("another namespace with the same names", () => {
  const { site, seenBy } = tryCalls("ci");

  it("neither sees nor changes a scheduled Conductor workflow", async () => {
    const doors = site();
    const { mine, theirs } = await twoNamespaces(doors);
    const setUp = async (as: Tenant) => {
      for (const { ask } of SCHEDULING_SET_UP)
        assert.equal((await ask(as, theirs, doors)).outcome, "ok");
    };
    const readBy = async (as: Tenant) => {
      const texts = await Promise.all(SCHEDULING_READS.map(({ ask }) => seenBy(as, theirs, ask)));
      return texts.map((text) => text.includes(`"wfName":"${SCHEDULED}"`));
    };
    await setUp(theirs);
    await theirs.operations.scheduleRun(SCHEDULED);
    const schedule = await theirs.operations.scheduleGet(SCHEDULED);

    assert.deepEqual(await readBy(mine), [false, false, false, false]);
    assert.deepEqual(await readBy(theirs), [true, true, true, true]);
    assert.equal((await SCHEDULING_SHUTDOWN.ask(mine, theirs, doors)).outcome, "refused");
    await setUp(mine);
    assert.equal((await SCHEDULING_SHUTDOWN.ask(mine, theirs, doors)).outcome, "ok");

    const { pause, updatedAt } = await theirs.operations.scheduleGet(SCHEDULED);
    assert.deepEqual([pause, updatedAt], [undefined, schedule.updatedAt]);
    const managers = (as: Tenant) => seenBy(as, theirs, SCHEDULING_MANAGERS.ask);
    assert.equal(await managers(mine), await managers(theirs));
  });

  it("is tried with every operation, every route and every method", async () => {
    const doors = site();
    const cases = Object.values(CASES).map(({ shows = [], changes = [], same = [] }) => [
      ...shows,
      ...changes,
      ...same,
    ]);
    const scheduling = [
      ...SCHEDULING_SET_UP,
      ...SCHEDULING_READS,
      SCHEDULING_SHUTDOWN,
      SCHEDULING_MANAGERS,
    ];
    const tried = new Set([...cases.flat(), ...scheduling].map(({ through }) => through));
    const { paths } = (await doors.app.inject("/api/v1/openapi.json")).json<{ paths: object }>();
    const routes = Object.entries(paths).flatMap(([path, methods]) =>
      ["get", "post", "put", "delete"]
        .filter((method) => method in methods)
        .map((method) => `${method.toUpperCase()} ${path}`),
    );

    const untried = [...routes, ...doors.methods].filter(
      (way) => !tried.has(way) && !way.startsWith("/orchestrator."),
    );

    // Anybody can sign a token for a key. The calls of runTokenOpen show that it stays in its namespace.
    assert.deepEqual(untried, ["GET /health", "POST /api/v1/tokens"]);
    assert.ok(cases.every((calls) => calls.length > 0));
  });
});

/** Every way to every operation, tried with every role: what the declarations say is what callers meet. */
describe("a server that asks who calls", () => {
  const cleanup = suiteCleanup();
  let engine: StartedEngine;
  let doors: Doors;
  let theirs: BusyTenant;
  before(async () => {
    const db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup, { access: {}, secretKeys: SECRET_KEYS });
    doors = await openDoors(cleanup, { db, engine });
    ({ theirs } = await twoNamespaces(doors));
  });

  const aKey = async (permissions: readonly Permission[], namespaces?: readonly string[]) => {
    await engine.operations.rolePut({ name: "tried", permissions });
    const { key } = await engine.operations.keyCreate({ name: "k", roles: ["tried"], namespaces });
    return key;
  };
  /** How each way answers a caller: `let in`, or why it is refused. */
  const answersTo = async (
    authorization: string | undefined,
    isTried: (rule: Rule) => boolean = () => true,
  ) => {
    const answers: [way: string, answer: string, rule: Rule, call: Call][] = [];
    for (const [name, { shows = [], changes = [], same = [] }] of Object.entries(CASES)) {
      const rule: Rule = DECLARATIONS[name as OperationName];
      // Workers wait for a job, and the case of a pause has stopped the queue.
      if (name === "workerConnect") await theirs.operations.queueResume("q");
      for (const call of isTried(rule) ? [...shows, ...changes, ...same] : []) {
        // A worker of its own, so that no lease has to end first.
        const as = { ...theirs, authorization, workerId: randomUUID() };
        const text = (await call.ask(as, as, doors)).text;
        answers.push([`${name} through ${call.through}`, refusalIn(text), rule, call]);
      }
    }
    return answers;
  };

  for (const { name: role, permissions } of BUILT_IN_ROLES) {
    it(`lets the role ${role} do what its permissions say, through every door`, async () => {
      const key = await aKey(permissions);

      const answers = await answersTo(key);

      const wrong = answers.filter(([, answer, { permission }, { alsoNeeds = [], needsOneOf }]) => {
        const needed = permission === "none" ? alsoNeeds : [permission, ...alsoNeeds];
        const has = (one: Permission): boolean => permissions.includes(one);
        const isAllowed = needed.every(has) && needsOneOf?.some(has) !== false;
        return answer !== (isAllowed ? "let in" : "permission_denied");
      });
      assert.deepEqual(
        wrong.map(([way, answer]) => [way, answer]),
        [],
      );
    });
  }

  for (const permission of PERMISSIONS) {
    it(`refuses what needs ${permission} to a caller who has everything else`, async () => {
      const key = await aKey(allExcept([permission]));

      const answers = await answersTo(key, (rule) => rule.permission === permission);

      const wrong = answers.filter(([, answer]) => answer !== "permission_denied");
      assert.deepEqual(wrong, []);
    });
  }

  it("refuses callers without a key, except to ask for its health, to approve by a link and to deliver to a webhook", async () => {
    const answers = await answersTo(undefined);

    const open = answers.filter(([, answer]) => answer !== "unauthenticated");
    assert.deepEqual(
      open.map(([way]) => way),
      [
        "webhookReceive through POST /webhooks/{namespace}/{name}",
        "approvalGet through GET /approvals/{token}",
        "approvalDecide through POST /approvals/{token}",
        "isReady through GET /ready",
      ],
    );
  });

  it("answers for the namespaces of others as if they did not exist", async () => {
    const key = await aKey(PERMISSIONS, ["elsewhere"]);

    const answers = await answersTo(
      key,
      // A delivery to a webhook ignores API keys.
      (rule) =>
        rule.namespace !== "none" &&
        rule !== DECLARATIONS.webhookReceive &&
        !rule.needsAllNamespaces,
    );

    const wrong = answers.filter(([, answer]) => answer !== "namespace_not_found");
    assert.deepEqual(
      wrong.map(([way, answer]) => [way, answer]),
      [],
    );
  });
});

/** REST tells the code, gRPC the status and the message. */
function refusalIn(text: string): string {
  if (/permission_denied|PERMISSION_DENIED/.test(text)) return "permission_denied";
  if (/"unauthenticated"|UNAUTHENTICATED/.test(text)) return "unauthenticated";
  return /namespace_not_found|Namespace .* not found/.test(text) ? "namespace_not_found" : "let in";
}

/** Every endpoint of Conductor's API with access control: it asks who calls, and refuses what a role may not do. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import type { FastifyInstance } from "fastify";

import { anEngine, type StartedEngine } from "../../../../test/an-engine.ts";
import { conductorRoutes, type ConductorRoute } from "../../../../test/compat/conductor-routes.ts";
import { aDatabase } from "../../../../test/database.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { BUILT_IN_ROLES } from "../../../access/domain/access.ts";
import { createHttpApp } from "../../../api/http/http.ts";
import { COMPATIBILITY_APIS } from "../../apis.ts";

/** What clients ask before they have a token. */
const OPEN = ["GET /api/health", "GET /api/version", "POST /api/token"];
const RUN = "0190a6b2-7c3e-7000-8000-000000000001";
const QUERY = "?timeout=1&waitForSeconds=0.01&timeoutMillis=1";

describe("Conductor's API with access control", () => {
  const cleanup = suiteCleanup();
  let engine: StartedEngine;
  let app: FastifyInstance;
  let routes: readonly ConductorRoute[];
  before(async () => {
    engine = await anEngine(await aDatabase(cleanup), cleanup, { access: {} });
    app = createHttpApp({
      compat: COMPATIBILITY_APIS,
      entrance: engine.entrance,
      version: "0.0.0",
    });
    cleanup.after(() => app.close());
    routes = await conductorRoutes();
  });

  const call = async ({ method, path }: ConductorRoute, authorization?: string) => {
    const url = path.replaceAll(/\{(\w+)\}/g, (_, name) => (/id/i.test(name) ? RUN : "w")) + QUERY;
    const headers = authorization === undefined ? {} : { authorization };
    const { statusCode } = await app.inject({ method, url, headers });
    return statusCode;
  };

  it("answers nothing without a key", async () => {
    const open: string[] = [];
    for (const route of routes) {
      const status = await call(route);
      if (status !== 401) open.push(`${route.method} ${route.path}`);
    }

    assert.deepEqual(open, OPEN);
  });

  it("keeps the input of a schedule that a caller without payloads:read posts back", async () => {
    const permissions = (await engine.operations.whoAmI()).permissions.filter(
      (one) => one !== "payloads:read",
    );
    await engine.operations.rolePut({ name: "planner", permissions });
    const send = async (role: string, url: string, payload?: object) => {
      const { key } = await engine.operations.keyCreate({ name: role, roles: [role] });
      const [method, headers] = [payload ? "POST" : "GET", { authorization: key }] as const;
      const answer = await app.inject({
        method,
        url: `/api${url}`,
        headers,
        ...(payload && { payload }),
      });
      assert.equal(answer.statusCode, 200, answer.body);
      return answer.body;
    };
    const [input, cronExpression] = [{ card: "4111" }, "0 0 9 1 1 ?"];
    const tasks = [{ name: "ask", taskReferenceName: "ask", type: "HUMAN" }];
    await send("admin", "/metadata/workflow", { name: "bill", version: 1, tasks });

    for (const [path, name, sent] of [
      [
        "/scheduler/schedules",
        "yearly",
        { name: "yearly", startWorkflowRequest: { name: "bill", input } },
      ],
      [
        "/scheduling/metadata/scheduleWf",
        "bill",
        { wfName: "bill", status: "SHUTDOWN", wfInput: input },
      ],
    ] as const) {
      await send("admin", path, { ...sent, cronExpression });
      const shown = await send("planner", `${path}/${name}`);
      const answer = await send("planner", path, {
        ...JSON.parse(shown),
        cronExpression: "0 0 8 1 1 ?",
      });

      assert.doesNotMatch(shown + answer, /"4111"/);
      assert.match(await send("admin", `${path}/${name}`), /^(?=.*"4111")(?=.*0 0 8)/);
      assert.match((await engine.operations.scheduleGet(name)).target.job.input, /"4111"/);
    }
  });

  it("takes the end of a task only from those who may run it, whoever polled it", async () => {
    const aKey = async (role: string, limits: object = {}): Promise<string> =>
      (await engine.operations.keyCreate({ name: role, roles: [role], ...limits })).key;
    const [worker, viewer, stranger, ofOtherTasks, another] = await Promise.all([
      aKey("worker", { tasks: ["pay"] }),
      aKey("viewer"),
      aKey("worker", { namespaces: ["elsewhere"] }),
      aKey("worker", { tasks: ["pack"] }),
      aKey("worker"),
    ]);
    await engine.operations.taskPut({ name: "pay" });
    await engine.operations.submit(
      ["first", "next"].map((input) => ({ task: "pay", input: `"${input}"` })),
    );
    const send = (authorization: string, method: "GET" | "POST", url: string, payload?: object) =>
      app.inject({ method, url, headers: { authorization }, ...(payload && { payload }) });
    const polled = await send(worker, "GET", "/api/tasks/poll/batch/pay?workerid=w&timeout=5000");
    const [{ taskId }] = polled.json<[{ readonly taskId: string }]>();
    const stateNow = async () => (await engine.operations.jobGet(taskId.slice(0, 36))).state;
    const result = { taskId, status: "COMPLETED", outputData: {} };

    const refused: number[] = [];
    for (const key of [viewer, stranger, ofOtherTasks]) {
      for (const [path, body] of [
        ["tasks", result],
        ["tasks", { ...result, extendLease: true }],
        ["tasks/update-v2", result],
        [`tasks/${taskId}/log`, { text: "not mine" }],
        [`queue/update/x/task/${taskId}/COMPLETED`, {}],
      ] as const) {
        refused.push((await send(key, "POST", `/api/${path}`, body)).statusCode);
      }
    }
    const whileRefused = await stateNow();
    const taken = await send(another, "POST", "/api/tasks/update-v2", result);

    const [denied, unknown] = [403, 404];
    assert.deepEqual(refused, [
      ...Array.from({ length: 5 }, () => denied),
      ...Array.from({ length: 10 }, () => unknown),
    ]);
    assert.equal(whileRefused, "running");
    assert.deepEqual([taken.statusCode, taken.body], [204, ""]);
    assert.equal(await stateNow(), "succeeded");
  });

  for (const { name } of BUILT_IN_ROLES) {
    // A rejection that nothing handles fails the test, too.
    it(`answers the role ${name} without a failure`, async () => {
      const { key } = await engine.operations.keyCreate({ name: "tried", roles: [name] });
      const failed: string[] = [];
      for (const route of routes) {
        const status = await call(route, key);
        if (status >= 500) failed.push(`${status} ${route.method} ${route.path}`);
      }

      assert.deepEqual(failed, []);
    });
  }
});

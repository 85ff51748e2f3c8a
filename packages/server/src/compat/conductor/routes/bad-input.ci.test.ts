/** Every endpoint of Conductor's API with input that no client should send: the answer is a mistake of the caller, in Conductor's shape. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import type { FastifyInstance } from "fastify";

import { anEngine } from "../../../../test/an-engine.ts";
import { conductorRoutes } from "../../../../test/compat/conductor-routes.ts";
import { aDatabase } from "../../../../test/database.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { createHttpApp } from "../../../api/http/http.ts";
import { COMPATIBILITY_APIS } from "../../apis.ts";

const PARAMETERS = [
  "none",
  "0",
  "-1",
  "4294967296",
  "%00",
  "%F0%9F%98%80",
  "a%20b%3Ac%2Fd",
  "x".repeat(2_000),
  "0190a6b2-7c3e-7000-8000-000000000001",
  "0190a6b2-7c3e-7000-8000-000000000001.1",
];
const QUERIES = [
  "",
  "start=-1&size=-1&count=-1&limit=-1&timeout=-1&version=x&waitForSeconds=-1&timeoutMillis=-1",
  "start=9e99&size=9e99&count=9e99&limit=9e99&version=9e99&scheduleStartTime=9e99&cronExpression=x",
  "version=4294967296&start=4294967296&count=1&timeout=1&waitForSeconds=0.01&timeoutMillis=1",
  "query=x&sort=%00&status=%00&taskType=%00&name=%00&timeout=1&waitForSeconds=0.01&timeoutMillis=1",
  "query=a%3D(&sort=:::&freeText=%7B&cronExpression=*%20*%20*%20*%20*%20*&timeout=1&waitForSeconds=0.01",
];
const DEEP = JSON.parse(`${'{"a":'.repeat(90)}1${"}".repeat(90)}`);
const BODIES: readonly unknown[] = [
  undefined,
  null,
  [],
  {},
  [null],
  [{}],
  ["", "none", "\u0000"],
  "text",
  7,
  DEEP,
  { name: "", tasks: [] },
  { name: "\u0000", tasks: [{ taskReferenceName: "\u0000", type: "\u0000" }] },
  {
    name: "w",
    tasks: [{ taskReferenceName: "a", type: "DO_WHILE", loopOver: [], loopCondition: "((" }],
  },
  { name: "w", version: 2 ** 31, tasks: [{ taskReferenceName: "a", type: "HUMAN" }] },
  { name: "w", cronExpression: "* * * * * *", startWorkflowRequest: { name: "\u0000" } },
  { name: "w", cronExpression: "0 0 0 31 2 ?", startWorkflowRequest: { name: "w" } },
  {
    name: "w",
    cronExpression: "@daily",
    scheduleStartTime: 9e15,
    startWorkflowRequest: { name: "w" },
  },
  { name: "w", cronExpression: "@daily", zoneId: "\u0000", startWorkflowRequest: { name: "w" } },
  { wfName: "w", status: "RUN", cronExpression: "0 0 0 1 1 ? 1970" },
  {
    name: "w",
    event: "conductor:\u0000",
    actions: [{ action: "start_workflow", start_workflow: { name: "w" } }],
  },
  { taskId: "0190a6b2-7c3e-7000-8000-000000000001.99999", status: "COMPLETED" },
  { taskId: "\u0000", status: "IN_PROGRESS", callbackAfterSeconds: 9e99 },
  { key: "\u0000", value: "\u0000" },
  { name: "\u0000", version: 2 ** 40 },
];

describe("Conductor's API", () => {
  const cleanup = suiteCleanup();
  let app: FastifyInstance;
  before(async () => {
    const { entrance } = await anEngine(await aDatabase(cleanup), cleanup);
    app = createHttpApp({ compat: COMPATIBILITY_APIS, entrance, version: "0.0.0" });
    cleanup.after(() => app.close());
  });

  it("blames the caller for bad input on every endpoint, and shows nothing of its inside", async () => {
    const wrong = new Set<string>();
    for (const { method, path } of await conductorRoutes()) {
      const tries = Math.max(BODIES.length, PARAMETERS.length, QUERIES.length);
      for (let index = 0; index < tries; index += 1) {
        let number = index;
        const place = path.replaceAll(/\{\w+\}/g, () => {
          number += 1;
          return PARAMETERS[number % PARAMETERS.length] ?? "";
        });
        const url = `${place}?${QUERIES[index % QUERIES.length]}`;
        const body = method === "GET" ? undefined : BODIES[index % BODIES.length];
        const response = await app.inject({
          method,
          url,
          headers: { "content-type": "application/json" },
          ...(body !== undefined && { payload: JSON.stringify(body) }),
        });
        const { statusCode: status, body: text } = response;
        const isShaped = status < 400 || /^\{"status":\d+,.*"retryable":/.test(text);
        if (status >= 500 || !isShaped || /node_modules|\.ts:|baton\.\w+ /.test(text)) {
          const sent = JSON.stringify(body)?.slice(0, 100);
          wrong.add(
            `${method} ${path} ${QUERIES.indexOf(url.split("?")[1] ?? "")} ${sent}: ${status} ${text.slice(0, 200)}`,
          );
        }
      }
    }
    assert.deepEqual([...wrong], []);
  });
});

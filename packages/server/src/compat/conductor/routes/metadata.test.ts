import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aTask } from "../../../../test/compat/a-conductor-door.ts";
import { anEngine } from "../../../../test/an-engine.ts";
import { aDatabase } from "../../../../test/database.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import type { HttpApp } from "../../../api/http/app.ts";
import { createHttpApp } from "../../../api/http/http.ts";
import type { Operations } from "../../../app/operations.ts";
import { COMPATIBILITY_APIS } from "../../apis.ts";
import { translated } from "./metadata.ts";

describe("Conductor's metadata and settings", () => {
  const cleanup = suiteCleanup();
  let app: HttpApp;
  let operations: Operations;
  before(async () => {
    const engine = await anEngine(await aDatabase(cleanup), cleanup);
    const { entrance } = engine;
    operations = engine.operations;
    app = createHttpApp({ compat: COMPATIBILITY_APIS, entrance, version: "0.0.0" });
    cleanup.after(() => app.close());
  });
  const call = async (
    method: "GET" | "POST" | "PUT",
    path: string,
    payload?: object | string,
  ): Promise<readonly [number, string]> => {
    const headers = { "content-type": "application/json" };
    const answer = await app.inject({
      method,
      url: `/api${path}`,
      headers,
      ...(payload && { payload }),
    });
    return [answer.statusCode, answer.body];
  };

  it("validate a workflow with the templates of its tasks", async () => {
    await call("POST", "/metadata/taskdefs", [
      { name: "fetch", inputTemplate: { http_request: {} } },
    ]);
    const validate = async (name: string): Promise<number> => {
      const tasks = [aTask(name, { type: "HTTP" })];
      return (await call("POST", "/metadata/workflow/validate", { name, tasks }))[0];
    };

    assert.deepEqual([await validate("fetch"), await validate("other")], [200, 400]);
  });

  for (const [name, more] of Object.entries({
    "version 0": { version: 0 },
    "a long description": { description: "x".repeat(5_000) },
    "an unknown schema": { inputSchema: { name: "none" }, enforceSchema: true },
    "a reference named null": { tasks: [aTask("null", { type: "NOOP" })] },
  })) {
    it(`run a workflow with ${name}`, async () => {
      const tasks = [aTask("a", { type: "NOOP" })];
      assert.deepEqual(await call("POST", "/metadata/workflow", { name, tasks, ...more }), [
        200,
        "",
      ]);

      const [, id] = await call("POST", "/workflow", { name });

      assert.equal(JSON.parse((await call("GET", `/workflow/${id}`))[1]).status, "COMPLETED");
    });
  }

  it("keep a task definition that is registered at the same time as its workflow", async () => {
    const taskList: Operations["taskList"] = async () => {
      const known = await operations.taskList();
      await call("POST", "/metadata/taskdefs", [{ name: "charge", retryCount: 0 }]);
      return known;
    };

    await translated({ ...operations, taskList }, { name: "pay", tasks: [aTask("charge")] });

    const [, shown] = await call("GET", "/metadata/taskdefs/charge");
    assert.partialDeepStrictEqual(JSON.parse(shown), { retryCount: 0 });
  });

  it("take a task with the largest limits", async () => {
    const most = 2 ** 31 - 1;
    const limits = {
      concurrentExecLimit: most,
      rateLimitPerFrequency: most,
      rateLimitFrequencyInSeconds: most,
    };
    const task = { name: "large", retryDelaySeconds: most, ...limits };

    assert.deepEqual(await call("POST", "/metadata/taskdefs", [task]), [200, ""]);
  });

  for (const [sent, kept] of [
    ["plain text", "plain text"],
    ['"quoted"', "quoted"],
    ['{"a": 1.0}', '{"a": 1.0}'],
  ] as const) {
    it(`read ${sent} as a text, although it is labelled as JSON`, async () => {
      await call("PUT", "/environment/TEXT", sent);

      assert.deepEqual(await call("GET", "/environment/TEXT"), [200, kept]);
    });
  }
});

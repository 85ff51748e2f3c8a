import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aConductorDoor, aTask, type ConductorDoor } from "../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../test/suite.ts";
import { until } from "../../test/until.ts";
import { createHttpApp } from "../api/http/http.ts";
import { LOCAL_ADMINISTRATOR, type Permission } from "../base/scope.ts";
import { COMPATIBILITY_APIS } from "../compat/apis.ts";

const CARD = "private card number";
const READER: readonly Permission[] = ["jobs:read", "runs:read", "workflows:read", "tasks:read"];

describe("a caller without payloads:read", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
  });

  const get = async (url: string, permissions: readonly Permission[]): Promise<string> => {
    const operations = await door.entrance.enterAs({
      ...LOCAL_ADMINISTRATOR,
      permissions: new Set(permissions),
    });
    const entrance = { enter: () => operations, enterAs: () => operations };
    const app = createHttpApp({ compat: COMPATIBILITY_APIS, entrance, version: "0.0.0" });
    cleanup.after(() => app.close());
    const { statusCode, body } = await app.inject(url);
    assert.equal(statusCode, 200, body);
    return body;
  };
  const assertHidden = async (...urls: readonly string[]): Promise<void> => {
    for (const url of urls) {
      assert.ok((await get(url, [...READER, "payloads:read"])).includes(CARD), `${url} lacks it`);
      assert.ok(!(await get(url, READER)).includes(CARD), `${url} reveals it`);
    }
  };

  it("does not see run variables", async () => {
    const definition = { name: "pay", steps: { keep: { set: { card: "${input}" } } } };

    const { runId } = await door.operations.runStart({ definition, input: JSON.stringify(CARD) });

    await assertHidden(
      `/api/v1/runs/${runId}`,
      `/api/workflow/${runId}/status?includeVariables=true`,
    );
  });

  it("sees the tasks of a sub-workflow that came as input, but not their parameters", async () => {
    const subWorkflowParam = { name: "given", workflowDefinition: "${workflow.input.plan}" };
    const workflowDef = {
      name: "outer",
      tasks: [aTask("sub", { type: "SUB_WORKFLOW", subWorkflowParam })],
    };
    const wait = aTask("wait for it", { type: "WAIT", inputParameters: { card: CARD } });
    const input = { plan: { name: "given", tasks: [wait] } };

    const { text: parentId } = await door.call("POST", "/workflow", {
      name: "outer",
      workflowDef,
      input,
    });

    const children = async () => (await door.operations.runList({ filter: { parentId } })).items;
    await until(async () => (await children()).length > 0);
    const url = `/api/workflow/${(await children())[0]?.id}`;
    await assertHidden(url);
    assert.match(await get(url, READER), /"referenceTaskName":"wait for it"/);
  });

  for (const status of ["FAILED", "FAILED_WITH_TERMINAL_ERROR", "CANCELED", "IN_PROGRESS"]) {
    it(`does not see the output of a Conductor task that is ${status}`, async () => {
      const runId = await door.start([aTask(status)]);

      await door.update(await door.poll(status), status, {
        outputData: { card: CARD },
        callbackAfterSeconds: 600,
      });

      await assertHidden(`/api/v1/jobs?task=${status}`, `/api/workflow/${runId}`);
    });
  }

  it("gets the intermediate output back when it polls a postponed task", async () => {
    await door.start([aTask("long")]);
    const task = await door.poll("long");
    await door.update(task, "IN_PROGRESS", { outputData: { card: CARD } });

    const polled = await get("/api/tasks/poll/batch/long?timeout=5000", [
      ...READER,
      "workers:connect",
    ]);

    assert.ok(polled.includes(CARD), polled);
  });
});

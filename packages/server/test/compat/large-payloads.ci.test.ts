/** Conductor's API takes payloads as large as Conductor does, without a setting. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { suiteCleanup } from "../suite.ts";
import { aConductorDoor, aTask, type ConductorDoor } from "./a-conductor-door.ts";

const MIB = 1024 * 1024;

describe("large payloads of Conductor", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
  });

  it("keeps a workflow input and a task output of almost 10 MiB", async () => {
    const text = "a".repeat(10 * MIB - 1_000);
    const workflowDef = {
      name: "large",
      tasks: [aTask("read", { inputParameters: { text: "${workflow.input.text}" } })],
    };

    const started = await door.call("POST", "/workflow", {
      name: "large",
      workflowDef,
      input: { text },
    });
    assert.equal(started.status, 200, started.text);
    await door.update(await door.poll("read"), "COMPLETED", { outputData: { text } });

    const { status, tasks } = await door.ended(started.text);
    assert.equal(status, "COMPLETED");
    assert.ok(JSON.stringify(tasks[0]?.outputData).includes(text));
  });

  it("refuses more, and names the setting", async () => {
    const answer = await door.call("POST", "/workflow/large", { text: "a".repeat(11 * MIB) });

    assert.equal(answer.status, 413);
    assert.match(answer.text, /BATON_CONDUCTOR_PAYLOAD_BYTES_MAX/);
  });

  it("leaves the limit of the native API as it is", async () => {
    const answer = await door.call("POST", "/v1/jobs", {
      task: "read",
      input: "a".repeat(2 * MIB),
    });

    assert.equal(answer.status, 413);
  });
});

/** What Conductor's clients keep on the server. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { aConductorDoor, type ConductorDoor } from "../../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { readSecretKeys } from "../../../engine/secrets/domain/sealed-secret.ts";

describe("settings of Conductor's clients", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    const keys = readSecretKeys("ab".repeat(32)) ?? [];
    door = await aConductorDoor(cleanup, { secretKeys: async () => keys });
  });

  it("keeps secrets, and shows their names only", async () => {
    await door.text("PUT", "/secrets/bank", "open sesame");
    assert.deepEqual(await door.json("GET", "/secrets"), ["bank"]);
    assert.equal(await door.json("GET", "/secrets/bank/exists"), true);
    assert.equal((await door.call("GET", "/secrets/bank")).status, 404);
    await door.json("DELETE", "/secrets/bank");
    assert.equal(await door.json("GET", "/secrets/bank/exists"), false);
  });

  it("gives the value of a secret to the worker that polls the task, and to nobody else", async () => {
    await door.text("PUT", "/secrets/bank.key", "open sesame");
    const inputParameters = { key: "${workflow.secrets.bank.key}" };
    const pay = { name: "pay", taskReferenceName: "pay", type: "SIMPLE", inputParameters };
    const workflowDef = { name: "paying", version: 1, tasks: [pay] };
    const { text: id } = await door.call("POST", "/workflow", { name: "paying", workflowDef });
    const task = await door.poll("pay");
    assert.deepEqual(task.inputData, { key: "open sesame" });
    assert.doesNotMatch((await door.call("GET", `/workflow/${id}`)).text, /open sesame/);
  });

  it("keeps environment variables", async () => {
    await door.text("PUT", "/environment/REGION", "eu");
    assert.deepEqual(await door.json("GET", "/environment"), [{ name: "REGION", value: "eu" }]);
    const { type, text } = await door.call("GET", "/environment/REGION");
    assert.deepEqual([type, text], ["text/plain", "eu"]);
    await door.json("DELETE", "/environment/REGION");
    assert.equal((await door.call("DELETE", "/environment/REGION")).status, 404);
  });

  it("keeps schemas by version", async () => {
    const schema = (version: number): object => ({
      name: "order",
      version,
      type: "JSON",
      data: {},
    });
    await door.json("POST", "/schema", [schema(1), schema(2)]);
    assert.deepEqual(await door.json("GET", "/schema/order"), schema(2));
    assert.deepEqual(await door.json("GET", "/schema/order/1"), schema(1));
    await door.json("DELETE", "/schema/order/2");
    assert.deepEqual(await door.json("GET", "/schema"), [schema(1)]);
  });

  it("keeps tags of workflows, tasks and schedules", async () => {
    const [team, tier] = [
      { key: "team", value: "billing" },
      { key: "tier", value: "1" },
    ];
    await door.json("PUT", "/metadata/workflow/order/tags", [team]);
    await door.json("POST", "/metadata/workflow/order/tags", tier);
    await door.json("PUT", "/scheduler/schedules/nightly/tags", [tier]);
    assert.deepEqual(await door.json("GET", "/metadata/workflow/order/tags"), [team, tier]);
    assert.deepEqual(await door.json("GET", "/metadata/tags"), [team, tier]);
    await door.json("DELETE", "/metadata/workflow/order/tags", [team, tier]);
    assert.deepEqual(await door.json("GET", "/metadata/workflow/order/tags"), []);
  });
});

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

  interface Schema {
    readonly name: string;
    readonly version: number;
    readonly data?: { readonly title: string };
    readonly createTime: number;
    readonly updateTime: number;
  }
  const schema = (name: string, title: string, version = 1): object => ({
    ...{ name, version, type: "JSON", data: { title } },
  });
  const versionsOf = async (name: string, query = ""): Promise<readonly Schema[]> =>
    (await door.json<Schema[]>("GET", `/schema${query}`)).filter((one) => one.name === name);
  const titlesOf = async (name: string): Promise<readonly string[]> =>
    (await versionsOf(name)).map(({ version, data }) => `${version} ${data?.title}`);

  it("keeps schemas by version", async () => {
    const [first, second] = [schema("order", "one"), schema("order", "two", 2)];
    await door.json("POST", "/schema", [first, second]);
    assert.partialDeepStrictEqual(await door.json("GET", "/schema/order"), second);
    assert.partialDeepStrictEqual(await door.json("GET", "/schema/order/1"), first);
    await door.json("DELETE", "/schema/order/2");
    assert.deepEqual(await titlesOf("order"), ["1 one"]);
    assert.equal((await door.call("GET", "/schema/order/2")).status, 404);
  });

  it("saves a schema with newVersion after the highest version, unless its own is free", async () => {
    for (const [title, version] of Object.entries({ a: 0, b: 1, c: 7, d: 2 }))
      await door.json("POST", "/schema?newVersion=true", [schema("kept", title, version)]);

    assert.deepEqual(await titlesOf("kept"), ["1 a", "2 b", "7 c", "8 d"]);
  });

  it("gives each of many concurrent posts of a schema its own version", async () => {
    const titles = "abcdefgh".split("");

    await Promise.all(
      titles.map((title) => door.json("POST", "/schema?newVersion=true", schema("raced", title))),
    );

    const kept = await versionsOf("raced");
    assert.deepEqual(
      kept.map(({ version }) => version),
      [1, 2, 3, 4, 5, 6, 7, 8],
    );
    assert.deepEqual(new Set(kept.map(({ data }) => data?.title)), new Set(titles));
  });

  it("refuses a new version of a schema after the highest possible one", async () => {
    const last = schema("full", "last", 2 ** 31 - 1);
    await door.json("POST", "/schema", last);

    assert.equal((await door.call("POST", "/schema?newVersion=true", last)).status, 400);
  });

  it("keeps the creation time of a schema that is replaced", async () => {
    await door.json("POST", "/schema", schema("timed", "one"));
    const { createTime } = await door.json<Schema>("GET", "/schema/timed");

    await door.json("POST", "/schema", { ...schema("timed", "two"), createTime: 0, updateTime: 0 });

    const replaced = await door.json<Schema>("GET", "/schema/timed");
    assert.partialDeepStrictEqual(replaced, { version: 1, data: { title: "two" }, createTime });
    assert.ok(createTime > 0 && replaced.updateTime >= createTime);
  });

  it("lists only the names and versions of schemas in the short form", async () => {
    await door.json("POST", "/schema", schema("brief", "one"));

    assert.deepEqual(await versionsOf("brief", "?short=true"), [{ name: "brief", version: 1 }]);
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

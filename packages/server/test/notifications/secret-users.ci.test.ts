/** What an operator learns about the secrets of channels and webhooks. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { SECRET_KEYS } from "../access/calls/doors.ts";
import { anEngine, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";

const KEY = `whsec_${Buffer.alloc(32, 7).toString("base64")}`;

describe("a secret", () => {
  const cleanup = suiteCleanup();
  let operations: StartedEngine["operations"];
  before(async () => {
    const options = { secretKeys: SECRET_KEYS };
    ({ operations } = await anEngine(await aDatabase(cleanup), cleanup, options));
    for (const name of ["key", "token", "unused"])
      await operations.secretPut({ name, value: `${KEY}\n`, tasks: [] });
    const url = "http://127.0.0.1:1/";
    const channels = [{ name: "ops", kind: "webhook", url, secret: "${secret.key}" }];
    await operations.channelApply({ channels, rules: [] });
    await operations.webhookPut({
      ...{ name: "pushes", scheme: "github", secrets: ["key"] },
      ...{ task: "build", input: '"${secret.token}"' },
    });
  });

  it("is listed with the channels and webhooks that refer to it", async () => {
    const secrets = await operations.secretList();

    assert.deepEqual(
      secrets.map(({ name, usedBy }) => [name, usedBy]),
      [
        ["key", ["channel:ops", "webhook:pushes"]],
        ["token", ["webhook:pushes"]],
        ["unused", []],
      ],
    );
  });

  it("is named when its final line break makes a channel invalid", async () => {
    const { error } = await operations.channelTest("ops");

    assert.match(error ?? "", /The secret "key" ends with a line break/);
  });
});

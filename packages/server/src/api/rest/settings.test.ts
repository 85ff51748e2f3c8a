import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { anHttpApp } from "../../../test/http-app.ts";

describe("GET /api/v1/settings", () => {
  it("says what the server keeps and accepts", async () => {
    const app = anHttpApp({
      whoAmI: async () => ({ name: "ada", roles: ["viewer"], permissions: [] }),
    });

    const response = await app.inject("/api/v1/settings");

    const { version, ...settings }: Record<string, unknown> = response.json();
    assert.equal(typeof version, "string");
    const payloadBytesMax = 1_048_576;
    const expected = {
      finishedDays: 7,
      deadDays: 30,
      payloadBytesMax,
      valueBytesMax: 0,
      bulkJobsMax: 10_000,
    };
    assert.deepEqual(settings, expected);
  });
});

import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { createClient } from "@baton/sdk";

import { privateAddress, socketFolder } from "./private-door.ts";

describe("privateAddress", () => {
  it("is a named pipe on Windows, which the SDK accepts", () => {
    const address = privateAddress("C:\\Temp\\baton-a", "win32");

    assert.match(address, /^unix:\\\\\.\\pipe\\baton-[\w-]+$/);
    assert.doesNotThrow(() => createClient({ address }).close());
  });
});

describe("socketFolder", () => {
  it("says what cannot run and what to set when no folder can be written", async () => {
    await assert.rejects(socketFolder([`${import.meta.filename}/tmp`]), {
      code: "invalid_config",
      message: /script, jq or http cannot run.*Set TMPDIR/,
    });
  });
});

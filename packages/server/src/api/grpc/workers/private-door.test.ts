import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { createClient } from "@baton/sdk";

import { privateAddress } from "./private-door.ts";

describe("privateAddress", () => {
  it("is a named pipe on Windows, which the SDK accepts", () => {
    const address = privateAddress("C:\\Temp\\baton-a", "win32");

    assert.match(address, /^unix:\\\\\.\\pipe\\baton-[\w-]+$/);
    assert.doesNotThrow(() => createClient({ address }).close());
  });
});

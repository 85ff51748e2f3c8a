import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { socketFolder } from "./private-door.ts";

describe("socketFolder", () => {
  it("says what cannot run and what to set when no folder can be written", async () => {
    await assert.rejects(socketFolder([`${import.meta.filename}/tmp`]), {
      code: "invalid_config",
      message: /script, jq or http cannot run.*Set TMPDIR/,
    });
  });
});

import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { anHttpApp, problemLine, send } from "../../../test/http-app.ts";

describe("a condition that is null", () => {
  for (const [path, field, more] of [
    ["risks/dismiss", "name", { kind: "jobs_dead" }],
    ["risks/dismiss", "before", { kind: "jobs_dead" }],
    ["schedules/nightly/replay", "from", {}],
    ["schedules/nightly/dismiss", "to", {}],
  ] as const) {
    it(`is refused as ${field} in POST ${path}`, async () => {
      const response = await send(anHttpApp(), "POST", `/api/v1/${path}`, {
        ...more,
        [field]: null,
      });

      assert.match(problemLine(response), new RegExp(`^400 .*${field} must not be empty`));
    });
  }
});

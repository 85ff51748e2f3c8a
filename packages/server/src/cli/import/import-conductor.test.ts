import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { withState } from "./import-conductor.ts";

function isActive(event: string, there?: Readonly<Record<string, unknown>>): unknown {
  const body = { name: "reader", event, active: true, actions: [] };
  const options = { isRunningSchedules: false, isRunningHandlers: false };
  return withState({ kind: "event handler", name: "reader", body }, there, options).body["active"];
}

describe("an imported event handler", () => {
  it("is inactive if the old server can get the same messages", () => {
    assert.equal(isActive("kafka:orders"), false);
  });

  it("stays active for the events of its own server's workflows", () => {
    assert.equal(isActive("conductor:order:paid"), true);
  });

  it("is not deactivated by a second import", () => {
    assert.equal(isActive("kafka:orders", { active: true }), true);
  });
});

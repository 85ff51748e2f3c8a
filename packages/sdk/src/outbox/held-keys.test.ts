import assert from "node:assert/strict";
import { it } from "node:test";

import { HeldKeys, type OrderKeys } from "./held-keys.ts";

const OF_A = { holds: ["j*=A", "j*any", "j book", "j*"], awaits: ["j*=A", "j*unknown"] };

/** Whether a quarantined job with these keys blocks an entry that awaits `key`. */
function blocks(keys: Omit<OrderKeys, "isOrdered">, code: string, key: string): boolean {
  const held = new HeldKeys();
  const entry = { id: "first", kind: "job", name: "book", position: 1 };
  held.add({ ...entry, ...keys, isOrdered: true, isQuarantined: true }, code);
  return held.blockerOf({ position: 2, awaits: [key] }) !== undefined;
}

it("lets a quarantined entry block its ordered key, unless it is a duplicate", () => {
  assert.equal(blocks(OF_A, "invalid_input", "j*=A"), true);
  assert.equal(blocks(OF_A, "unique_conflict", "j*=A"), false);
});

it("lets a quarantined entry block the jobs that a plugin orders only if its key is unknown", () => {
  const unknown = { holds: ["j*unknown", "j*any", "j book", "j*"], awaits: ["j*any"] };
  for (const key of ["j book", "j*"]) {
    assert.equal(blocks(OF_A, "invalid_input", key), false);
    assert.equal(blocks(unknown, "invalid_input", key), true);
  }
});

import assert from "node:assert/strict";
import { it } from "node:test";

import { HeldKeys, type OrderKeys } from "./held-keys.ts";

const OF_A = {
  holds: ["j*=A", "j*any", "j book", "j*"],
  awaits: ["j*=A", "j*unknown"],
  isOrdered: true,
};

/** Whether a quarantined job with these keys blocks an entry that awaits `key`. */
function blocks(keys: OrderKeys, code: string, key: string): boolean {
  const held = new HeldKeys();
  const entry = { id: "first", kind: "job", name: "book", position: 1 };
  held.add({ ...entry, ...keys, isQuarantined: true }, code);
  return held.blockerOf({ position: 2, awaits: [key] }) !== undefined;
}

it("lets a quarantined entry block its ordered key, unless it is a duplicate", () => {
  assert.equal(blocks(OF_A, "invalid_input", "j*=A"), true);
  assert.equal(blocks(OF_A, "unique_conflict", "j*=A"), false);
});

it("lets every quarantined job block the jobs that a plugin orders", () => {
  const plain = { holds: ["job debounced", "j book", "j*"], awaits: [], isOrdered: false };
  for (const key of ["j book", "j*"]) {
    assert.equal(blocks(OF_A, "invalid_input", key), true);
    assert.equal(blocks(plain, "invalid_input", key), true);
  }
  assert.equal(blocks(plain, "invalid_input", "job debounced"), false);
});

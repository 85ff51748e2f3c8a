import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import type { Faults, Part } from "../faults.ts";
import { hurt } from "./hurt.ts";

const PARTS: readonly Part[] = ["servers", "servers", "workers", "database"];

/** @returns for each fault, the parts that were hurt when it had begun */
async function overlapsOf(overlapMax: number): Promise<readonly (readonly Part[])[]> {
  const lasting: Part[] = [];
  const overlaps: Part[][] = [];
  const faults: Faults = new Map(
    PARTS.map((part, index) => {
      const inflict = async (): Promise<void> => {
        lasting.push(part);
        overlaps.push([...lasting]);
        await nextTurn();
        lasting.splice(lasting.indexOf(part), 1);
      };
      return [`fault ${index}`, { parts: [part], inflict }];
    }),
  );
  const options = {
    seed: 1,
    durationMs: Infinity,
    faultsMax: 40,
    overlapMax,
    say: () => undefined,
  };
  await hurt(faults, options, async () => undefined);
  assert.deepEqual(lasting, []);
  return overlaps;
}

describe("hurt", () => {
  for (const overlapMax of [1, 2, 3]) {
    it(`lets up to ${overlapMax} faults last at a time, but never two of one part`, async () => {
      const overlaps = await overlapsOf(overlapMax);

      assert.equal(Math.max(...overlaps.map(({ length }) => length)), overlapMax);
      assert.ok(overlaps.every((parts) => new Set(parts).size === parts.length));
    });
  }
});

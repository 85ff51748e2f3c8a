import assert from "node:assert/strict";
import { it } from "node:test";

import { admitSteps, type Claim } from "./step-admission.ts";

const DAY_MS = 86_400_000;

it("starts the count of a window each day, and wakes the next step at midnight", () => {
  const limits = [{ name: "quota", rate: { count: 7, perMs: DAY_MS, isWindowed: true } }];
  let claims = Array.from({ length: 17 }, (_, id): Claim => ({ id, limits, state: "asking" }));
  let planned: ReadonlyMap<string, number> = new Map();
  const seen: [number, number | undefined][] = [];

  for (const days of [0.5, 0.75, 1, 5.25]) {
    const nowMs = (20_000 + days) * DAY_MS;
    const keys = Array.from(
      planned,
      ([key, ms]) => [key, { inUse: 0, nextInMs: ms - nowMs }] as const,
    );
    const { started, waiting, nextMs } = admitSteps(claims, new Map(keys), nowMs);
    seen.push([started.length, waiting[0]?.inMs]);
    claims = claims.slice(started.length);
    planned = new Map([...planned, ...nextMs]);
  }

  assert.deepEqual(seen, [
    [7, DAY_MS / 2],
    [0, DAY_MS / 4],
    [7, DAY_MS],
    [3, undefined],
  ]);
});

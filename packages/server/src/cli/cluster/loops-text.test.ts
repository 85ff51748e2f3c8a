import assert from "node:assert/strict";
import { describe, it } from "node:test";

import type { LoopView } from "@baton/sdk";

import { loopsText } from "./loops-text.ts";

const aLoop = (name: string, figures: Partial<LoopView> = {}): LoopView => ({
  ...{ name, server: "a", passCount: 9, failedCount: 0, durationMs: 1, lagMs: 0, isStalled: false },
  ...figures,
});

describe("the background loops of a cluster", () => {
  it("take one line while they are healthy, also after a failure", () => {
    const loops = [
      aLoop("timers", { lagMs: 20 }),
      aLoop("timers", { server: "b" }),
      aLoop("ticks", { failedCount: 3 }),
    ];

    assert.equal(loopsText(loops), "Background loops: 2 healthy.");
  });

  it("are listed with their server if they fail or are stalled", () => {
    const text = loopsText([
      aLoop("timers"),
      aLoop("ticks"),
      aLoop("ticks", { server: "b", failedCount: 3, lagMs: 4_000 }),
      aLoop("prune", { lagMs: 130_000, isStalled: true }),
    ]);

    assert.match(
      text,
      /^Background loops: 1 healthy, 2 failing or stalled\.\n\nLOOP.*\nprune +a +0 +130\.0 s\nticks +b +3 +4\.0 s$/,
    );
  });
});

/**
 * Every pair of features keeps the laws of a plain job and those of both features, or is refused. At the full size each pair comes from
 * every source and meets every interruption; otherwise the seed chooses one of each.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { present } from "../engine/a-job.ts";
import { SEED, sized } from "../seed.ts";
import { suiteCleanup } from "../suite.ts";
import { FEATURES } from "./features.ts";
import { INTERRUPTIONS, Round } from "./round.ts";
import { SOURCES } from "./sources.ts";
import { Trial } from "./trial.ts";

const sources = Object.keys(SOURCES);
const pairs = Object.keys(FEATURES).flatMap((one, index, all) =>
  all.slice(index + 1).map((other) => [one, other]),
);

/** Whatever the seed is. */
const ALWAYS: Readonly<Record<string, readonly string[]>> = {
  none: [
    "outbox ordered",
    "outbox ordered refuse",
    "event drop",
    "change ordered delayMs",
    "bulkChange debounce batch",
    "bulk uniqueScope idempotencyKey",
  ],
  "a drained worker": [
    "call queueTimeoutMs concurrency",
    "call queueTimeoutMs batch",
    "change queueTimeoutMs rate",
  ],
};

function trialsOf(pass: number, place: number): readonly Trial[] {
  const { length } = INTERRUPTIONS;
  const generated = pairs.flatMap((pair, index) => {
    if ((index + pass + SEED) % length !== place) return [];
    const source =
      sources[(Math.floor(index / length) + Math.floor(SEED / length) + pass) % sources.length];
    return [source, ...pair].join(" ");
  });
  return [...new Set([...generated, ...(ALWAYS[present(INTERRUPTIONS[place])] ?? [])])].map(
    (text) => {
      const [source = "", ...names] = text.split(" ");
      return new Trial(source, names);
    },
  );
}

for (let pass = 0; pass < sized({ usual: 1, full: sources.length }); pass += 1) {
  for (const [place, interruption] of INTERRUPTIONS.entries()) {
    describe(`pairs of features, pass ${pass + 1}`, () => {
      const cleanup = suiteCleanup();

      it(`keep their laws; interruption: ${interruption}`, { timeout: 600_000 }, async (t) => {
        const round = new Round(trialsOf(pass, place));

        await round.play(cleanup, interruption);

        t.diagnostic(`${round.faults.size} connections were broken`);
        assert.ok(round.problems.length === 0, round.problems.join("\n"));
        assert.equal(round.faults.size > 0, /statements|commits/.test(interruption));
      });
    });
  }
}

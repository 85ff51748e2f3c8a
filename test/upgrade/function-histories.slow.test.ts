/** Generated functions begin on the SDK of 3ab34cf7, and today's SDK takes over their histories at a random record. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { workflow } from "@baton/sdk";

import { generatePlan } from "../../packages/server/src/torture/effects/order-plan.ts";
import { randomOf } from "../../packages/server/src/torture/random.ts";
import { Story } from "../../packages/server/test/functions/effect-story.ts";
import type { Sdks } from "../../packages/server/test/functions/memory-site.ts";
import { SEED, sized } from "../../packages/server/test/seed.ts";
import { missingHistory } from "../../scripts/revisions.ts";
import { aStage } from "../stage.ts";
import { Release, TODAY } from "./release.ts";

/** What that release lacks, and what its programs have instead. */
const OLDER: Readonly<Record<string, (value: unknown) => unknown>> = {
  isStrict: () => false,
  form: () => "bare",
  undo: (undo) => (undo === "key" ? "result" : undo),
  kind: (kind) => (kind === "bids" || kind === "poll" ? "signal" : kind),
};
const asOldProgram =
  (define: Sdks[0]): Sdks[0] =>
  ({ name, run }) =>
    define({ name, run: (input, ctx) => run(input, { ...ctx, cleanup: (code) => code() }) });

it(
  "the histories of 3ab34cf7 go on",
  { skip: await missingHistory(TODAY, "3ab34cf7") },
  async (t) => {
    const { sdk } = await Release.build(aStage(t), "3ab34cf7");

    for (let number = 0; number < sized({ usual: 500, full: 3_000 }); number += 1) {
      const random = randomOf(SEED, number);
      const draw = (count: number) => Math.floor(random() * count);
      const plan = JSON.parse(
        JSON.stringify(generatePlan(draw), (key, value) => OLDER[key]?.(value) ?? value),
      );
      const story = await new Story(draw, plan, [
        asOldProgram(sdk.workflow),
        asOldProgram(workflow),
      ]).play();
      // That release records no starts of steps and no error of a function, declares no clean-up, and cannot undo one step.
      const own = story.faults.filter(
        (fault) => !/^(effect not accounted|finally|undo had|failed compensation not)/.test(fault),
      );
      assert.ok(own.length === 0, `${story.report(own)}\nSeed ${SEED}, story ${number}.`);
    }
  },
);

import assert from "node:assert/strict";
import { it } from "node:test";

import { aStage } from "../../../stage.ts";
import { aBaton } from "./a-baton.ts";
import { aMock } from "./mock.ts";
import { readRecorded } from "./recorded.ts";
import { replay } from "./replay.ts";
import { describeDifference } from "./report.ts";

it("answers as Conductor did", { concurrency: 4 }, async (t) => {
  const stage = aStage(t);
  const baton = { url: await aBaton(stage), mockOrigin: await aMock(stage) };
  await Promise.all(
    readRecorded().map(({ name, scenario, recording }) =>
      t.test(`in the scenario ${name}`, async () => {
        const verdict = await replay(baton, scenario, recording, { stillMsMax: 20_000 });
        const why =
          verdict.outcome === "cut"
            ? verdict.reason
            : describeDifference({ recording, verdict }, 5);
        assert.equal(verdict.outcome, "equal", why);
      }),
    ),
  );
});

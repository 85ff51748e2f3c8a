import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { ChangeTurns } from "./change-turns.ts";

describe("the turns of changes", () => {
  it("refuses a call that has waited too long, and admits the next call after a turn has ended", async (t) => {
    t.mock.timers.enable({ apis: ["setTimeout"] });
    const turns = new ChangeTurns(4, 100);
    const first = await turns.enter("ada");

    const late = turns.enter("ada");
    t.mock.timers.tick(100);

    await assert.rejects(late, { code: "resource_exhausted", message: /has changed nothing/ });
    first[Symbol.dispose]();
    using _ = await turns.enter("ada");
  });
});

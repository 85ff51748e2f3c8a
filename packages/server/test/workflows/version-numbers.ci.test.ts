/** The number of a workflow's version names one definition for ever. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { anEngine, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";

describe("the number of a workflow's version", () => {
  const cleanup = suiteCleanup();
  let operations: StartedEngine["operations"];
  before(async () => {
    ({ operations } = await anEngine(await aDatabase(cleanup), cleanup));
  });

  const save = async (name: string, pass: number, version?: number) =>
    (await operations.workflowPut({ name, steps: { only: { pass } } }, { version })).version;

  it("is not reused after the newest version was deleted", async () => {
    await save("newest", 1);
    await save("newest", 2);
    await operations.workflowDelete("newest", 2);

    assert.equal(await save("newest", 3), 3);

    const listed = await operations.workflowVersionNumbers("newest");
    assert.deepEqual(
      listed.map(({ version }) => version),
      [3, 1],
    );
  });

  it("is not reused after the whole workflow was deleted, newest version first", async () => {
    await save("whole", 1);
    await save("whole", 2);
    await operations.workflowDelete("whole", 2);
    await operations.workflowDelete("whole", 1);

    assert.equal(await save("whole", 1), 3);
  });

  it("is the one that a compatibility API states, also if that was deleted", async () => {
    await save("stated", 1, 5);
    await operations.workflowDelete("stated", 5);

    assert.deepEqual([await save("stated", 2, 5), await save("stated", 3, 2)], [5, 2]);
  });

  it("is refused clearly after the highest one", async () => {
    await save("highest", 1, 2 ** 31 - 1);

    await assert.rejects(save("highest", 2), { code: "invalid_argument" });
  });
});

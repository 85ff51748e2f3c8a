import assert from "node:assert/strict";
import { it } from "node:test";

import { aDatabase } from "../../../test/database.ts";
import { testCleanup } from "../../../test/suite.ts";
import { offsetList, offsetPut } from "./kafka.ts";

it("remembers the offsets of a topic, but not for one that was created again", async (t) => {
  const db = await aDatabase(testCleanup(t));
  const topic = { name: "jobs", id: "first" };

  await offsetPut(db, topic, new Map<number, bigint>().set(0, 3n).set(1, 2n ** 60n + 1n));
  await offsetPut(db, topic, new Map([[0, 5n]]));

  assert.deepEqual(
    await offsetList(db, topic),
    new Map<number, bigint>().set(0, 5n).set(1, 2n ** 60n + 1n),
  );
  assert.equal((await offsetList(db, { ...topic, id: "second" })).size, 0);
});

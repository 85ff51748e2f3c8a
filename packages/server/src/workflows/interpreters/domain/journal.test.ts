import assert from "node:assert/strict";
import { it } from "node:test";

import { Journal } from "./journal.ts";

it("writes an entry that one decision has removed and then put again", () => {
  const journal = new Journal([{ head: { number: 0 }, input: "{}", output: '"earlier"' }]);

  journal.remove(0);
  journal.put({ number: 0 }, { input: "{}", output: '"later"' });

  assert.deepEqual(journal.takeChanges(), {
    entries: [{ head: { number: 0 }, input: "{}", output: '"later"' }],
    removed: [],
  });
});

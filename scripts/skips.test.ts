import assert from "node:assert/strict";
import { it } from "node:test";

import { forbiddenSkips } from "./skips.ts";

const DJANGO = "[1] python/tests/clients/test_django.py:10: django.tasks needs Django 6";
const ALLOWED = [
  "packages/server/src/db/embedded/binaries.slow.test.ts: where PostgreSQL's account cannot go",
];
const FORBIDDEN = [
  `test/python/pytest.ci.test.ts: ${DJANGO}`,
  "packages/server/src/db/embedded/binaries.slow.test.ts: a download (needs the registry)",
  "packages/server/test/kafka.slow.test.ts: Kafka (needs Java)",
  "skipped buf breaking: the clone is shallow",
];

it("fails a complete run for each skip that is not listed, and no other run", () => {
  const skips = [...ALLOWED, ...FORBIDDEN];

  assert.deepEqual(
    forbiddenSkips(skips, true),
    FORBIDDEN.map((skip) => `${skip}: a complete run must not skip this`),
  );
  assert.deepEqual(forbiddenSkips(skips, false), []);
});

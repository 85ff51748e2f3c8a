import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { it } from "node:test";

import { ROOT } from "../deploy/documented.ts";

it("the README says for each replaced system which of its clients were tested", () => {
  const readme = readFileSync(path.join(ROOT, "README.md"), "utf8");

  const rows = [...readme.matchAll(/^\| \[(.+?)\]\(docs\/compatibility.*?\| (.+?) \|/gm)];

  assert.equal(rows.length, 4);
  for (const [, system, tested = ""] of rows) assert.match(tested, /revision|no client/, system);
});

import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";

import { readMarkdown } from "../../scripts/docs/markdown.ts";
import { extractTree, missingHistory } from "../../scripts/revisions.ts";
import { ROOT } from "../deploy/documented.ts";

for (const commit of ["90241035", "5405dd86", "60945079"]) {
  const skip = await missingHistory(ROOT, commit);
  it(`keeps every link into the manual of ${commit} working`, { skip }, async () => {
    await using released = await mkdtempDisposable(join(tmpdir(), "baton-manual-"));
    await extractTree(ROOT, `${commit}:docs`, released.path);

    const lost = linksInto(released.path).difference(linksInto(join(ROOT, "docs")));

    assert.equal(lost.size, 0, `Add to manual/moves.ts: ${[...lost].join(", ")}`);
  });
}

/** Each page with each of its anchors. */
function linksInto(cwd: string): ReadonlySet<string> {
  return new Set(
    globSync("*.md", { cwd }).flatMap((page) => {
      const { anchors } = readMarkdown(readFileSync(join(cwd, page), "utf8"));
      return [...anchors].map((anchor) => `${page}#${anchor}`);
    }),
  );
}

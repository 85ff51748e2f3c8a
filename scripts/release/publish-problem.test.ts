import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { publishProblem } from "./publish-problem.ts";

const READY = { versions: ["1.2.0", "1.2.0"], changes: "", tags: ["v1.2.0", "go/v1.2.0"] };

describe("publishProblem", () => {
  it("lets a clean tree with the tags of its version be published", () => {
    assert.equal(publishProblem(READY), undefined);
  });

  const refused = {
    "uncommitted changes": [{ changes: " M README.md" }, /README\.md/],
    "a commit without a tag": [{ tags: [""] }, /no tag v1\.2\.0/],
    "the tag of another version": [{ tags: ["v1.1.0"] }, /no tag v1\.2\.0/],
    "a commit without the tag for Go": [{ tags: ["v1.2.0"] }, /no tag go\/v1\.2\.0/],
    "a prerelease that is none for pip": [{ versions: ["1.2.0-1"] }, /do not agree/],
    "packages of different versions": [{ versions: ["1.2.0", "1.1.0"] }, /1\.2\.0, 1\.1\.0/],
  } as const;
  for (const [what, [facts, message]] of Object.entries(refused)) {
    it(`refuses ${what}`, () => {
      assert.match(publishProblem({ ...READY, ...facts }) ?? "", message);
    });
  }
});

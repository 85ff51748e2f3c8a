import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { destinationsOf, githubRepository } from "./destinations.ts";
import { withoutSecrets } from "./secrets.ts";

const URL = "http://127.0.0.1:1/";
const OWN = { npmRegistry: URL, pypiUpload: URL, pypiIndex: URL, image: "127.0.0.1:1/baton" };

describe("the destinations of a release", () => {
  it("follow from an origin on GitHub, and from no other", () => {
    for (const origin of ["git@github.com:Acme/baton.git", "https://x:y@github.com/Acme/baton"])
      assert.equal(destinationsOf({}, githubRepository(origin)).image, "ghcr.io/acme/baton");
    assert.throws(
      () => destinationsOf({}, githubRepository("https://notgithub.com/a/b")),
      /not on GitHub/,
    );
  });

  it("are never partly public because a flag is missing or empty", () => {
    for (const flag of Object.keys(OWN))
      for (const value of [undefined, ""])
        assert.throws(() => destinationsOf({ ...OWN, [flag]: value }, "a/b"), /Give all/);
  });

  it("have no credentials, and neither has the output of tools", () => {
    const pypiUpload = "http://ada:hunter2@127.0.0.1/";

    assert.throws(() => destinationsOf({ ...OWN, pypiUpload }, "a/b"), /credentials/);
    assert.equal(
      withoutSecrets(`${pypiUpload} refuses pypi-123`, { TWINE_PASSWORD: "pypi-123" }),
      "http://***@127.0.0.1/ refuses ***",
    );
  });
});

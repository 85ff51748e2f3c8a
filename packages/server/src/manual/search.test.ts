import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { readPages } from "./pages.ts";
import { passagesOf } from "./passages.ts";
import { createSearch } from "./search.ts";

describe("the search of the manual", () => {
  const passages = passagesOf(readPages());

  it("finds a flag whose words are common", () => {
    assert.match(createSearch(passages)("--allow-changes")[0]?.page ?? "", /^(mcp|cli)\.md$/);
  });

  it("shows no HTML entities in excerpts", () => {
    assert.deepEqual(
      passages.flatMap(({ text }) => text.match(/&\w+;/g) ?? []),
      [],
    );
  });
});

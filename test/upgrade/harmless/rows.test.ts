/** Ties the corrections that the upgrade pages claim to the harmless programs that guard them. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { describe, it } from "node:test";

import { RELEASES } from "../../../scripts/revisions.ts";
import { PROGRAMS } from "./catalogue.ts";
import { OPEN_BREAKS } from "./open-breaks.ts";

const FOLDER = path.resolve(import.meta.dirname, "../../../docs/upgrading");
const PAGES = RELEASES.map(({ commit, lastMigration }) => ({
  page: `schema-${String(lastMigration).padStart(4, "0")}.md`,
  programs: PROGRAMS[commit],
}));

describe("the upgrade guide", () => {
  it("has one page for each release", () => {
    assert.deepEqual(
      readdirSync(FOLDER).sort(),
      PAGES.map(({ page }) => page),
    );
  });

  for (const { page, programs } of PAGES) {
    const named = Object.values(programs).flatMap(({ rows }) => rows);

    it(`has a harmless program for each correction in ${page}`, () => {
      const unguarded = correctionsOf(page).filter(
        (row) => !named.some((start) => row.startsWith(start)),
      );

      assert.deepEqual(unguarded, []);
    });

    it(`has exactly one row in ${page} for each row that a program names`, () => {
      const rows = correctionsOf(page);

      const unclear = named.filter(
        (start) => rows.filter((row) => row.startsWith(start)).length !== 1,
      );

      assert.deepEqual(unclear, []);
    });
  }

  it("admits open breaks only for programs that precede the newest release", () => {
    const titles = PAGES.slice(0, -1).flatMap(({ programs }) => Object.keys(programs));

    assert.deepEqual(
      Object.keys(OPEN_BREAKS).filter((title) => !titles.includes(title)),
      [],
    );
  });
});

/** The rows, from their first word on, of all tables that have a column "before" or "wrong result". */
function correctionsOf(page: string): readonly string[] {
  const tables = readFileSync(path.join(FOLDER, page), "utf8").match(/(?:^ *\|.*\n)+/gm) ?? [];
  return tables.flatMap((table) => {
    const [header = "", , ...rows] = table.trim().split("\n");
    const claimsCorrections = /\| *(?:before|wrong result)/i.test(header);
    return claimsCorrections ? rows.map((row) => row.replace(/^ *\| */, "")) : [];
  });
}

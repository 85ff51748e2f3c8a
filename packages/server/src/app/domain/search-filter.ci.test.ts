import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";

import { buildFilter, probesOf } from "./search-filter.ts";
import { readSearchQuery } from "./search-query.ts";

function mayHave(filter: Buffer, query: string) {
  return probesOf(readSearchQuery(query)[0]).some((probes) =>
    probes.every(({ place, mask }) => (filter.readUInt8(place % filter.length) & mask) === mask),
  );
}

describe("search filters", () => {
  it("never rule out a term that matches", async () => {
    const unit = fc.constantFrom(...Array.from("aBcu0047 -\\äÄ№\n/"));
    const cases = fc.tuple(
      fc.array(unit, { minLength: 12, maxLength: 30 }),
      ...[fc.nat(5), fc.integer({ min: 1, max: 12 }), fc.nat(20), fc.boolean()],
    );
    let matched = 0;
    await fc.assert(
      fc.property(cases, ([units, from, length, starAt, isEscaped]) => {
        const part = units.slice(from, from + length).map((one, at) => (at === starAt ? "*" : one));
        fc.pre(/[^\s*]/.test(part.join("")));
        const query = `"${part.join("").toUpperCase()}"`;
        const text = JSON.stringify(units.join("")).replaceAll(/[^ -~]/g, (one) =>
          isEscaped ? `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}` : one,
        );
        if (!new RegExp(readSearchQuery(query)[0].pattern).test(text)) return true;
        matched += 1;
        return mayHave(buildFilter(text, ""), query);
      }),
      { numRuns: 1_500 },
    );
    assert.ok(matched > 700);
  });

  it("rule out nearly all numbers and references that a text lacks", () => {
    const numbers = Array.from({ length: 2_000 }, (_, index) => 10_000 + index * 7);
    const filter = buildFilter(numbers.map((id) => `{"order":"ORD-${id}"}`).join(" "), "");

    const kept = numbers.filter((id) => mayHave(filter, `ord-${id + 1}`));

    assert.ok(kept.length < 10, `${kept.length} of 2,000`);
  });
});

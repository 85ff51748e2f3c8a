import assert from "node:assert/strict";
import { describe, it } from "node:test";

import * as fc from "fast-check";

import { readDuration } from "./duration.ts";
import { readBound, readInstant } from "./instant.ts";
import { readOptions } from "./time-options.ts";

describe("a duration", () => {
  const UNITS = [
    [604_800_000, "w", "week", "Weeks"],
    [86_400_000, "d", "D", "days"],
    [3_600_000, "h", "H", "hr", "hours"],
    [60_000, "m", "min", "MIN", "minutes"],
    [1_000, "s", "sec", "seconds"],
    [1, "ms", "milliseconds"],
  ] as const;

  it("is the sum of its parts, however they are spelt", async () => {
    const aPart = ([ms, ...names]: (typeof UNITS)[number]) =>
      fc.record({ ms: fc.constant(ms), name: fc.constantFrom(...names), count: fc.nat(500) });
    const someParts = fc
      .subarray([...UNITS], { minLength: 1 })
      .chain((units) => fc.tuple(...units.map(aPart)));
    await fc.assert(
      fc.property(someParts, fc.constantFrom("", " "), (parts, space) => {
        const text = parts.map(({ count, name }) => `${count}${space}${name}`).join(space);

        assert.equal(
          readDuration(text),
          parts.reduce((sum, { count, ms }) => sum + count * ms, 0),
        );
      }),
    );
  });

  it("may have fractions, or be ISO 8601", () => {
    const texts = ["1.1s", ".5h", "0.1ms", "PT1H30M", "P1DT0.5S", "P2W", "0"];

    assert.deepEqual(
      texts.map(readDuration),
      [1_100, 1_800_000, 1, 5_400_000, 86_400_500, 1_209_600_000, 0],
    );
  });

  for (const text of [
    "",
    "5",
    "1M",
    "1mo",
    "1y",
    "P1M",
    "P",
    "PT",
    "-5s",
    "1h30",
    "30m1h",
    "1,5h",
    "1e3s",
  ]) {
    it(`is not ${JSON.stringify(text)}`, () => assert.equal(readDuration(text), undefined));
  }
});

describe("an instant", () => {
  it("is the same in every offset and spelling", async () => {
    const aDate = fc.date({ min: new Date(0), max: new Date("2200-01-01"), noInvalidDate: true });
    const aSpelling = fc.record({
      t: fc.constantFrom("T", "t", " "),
      colon: fc.constantFrom(":", ""),
      space: fc.constantFrom("", " "),
      digits: fc.constantFrom("", "456", "456789"),
    });
    await fc.assert(
      fc.property(
        aDate,
        fc.integer({ min: -1_439, max: 1_439 }),
        aSpelling,
        (date, minutes, how) => {
          const local = new Date(date.getTime() + minutes * 60_000).toISOString().slice(0, -1);
          const offset = new Date(Math.abs(minutes) * 60_000)
            .toISOString()
            .slice(11, 16)
            .replace(":", how.colon);
          const text = `${local.replace("T", how.t)}${how.digits}${how.space}${minutes < 0 ? "-" : "+"}${offset}`;
          const second = { kind: "instant", ms: date.getTime() - date.getUTCMilliseconds() };

          assert.deepEqual(readInstant(text), { kind: "instant", ms: date.getTime() });
          assert.deepEqual(
            [readInstant(date.toUTCString()), readInstant(String(date))],
            [second, second],
          );
        },
      ),
    );
  });

  it("may be a leap second, or have no seconds", () => {
    const texts = [
      "2016-12-31T23:59:60Z",
      "2017-01-01T00:59:60+01:00",
      "2017-01-01 01:00+01",
      "2017-01-01 00:00 UTC",
    ];

    for (const text of texts) assert.equal(readInstant(text).ms, Date.UTC(2017, 0, 1), text);
  });

  const refused = {
    "03.04.2027": /ambiguous/,
    "3/4/27": /ambiguous/,
    "2027-02-30T00:00:00Z": /not in the calendar/,
    "2027-00-10T00:00:00Z": /not in the calendar/,
    "2027-03-04T12:00:60Z": /not in the calendar/,
    "2027-03-04 09:00 BST": /abbreviation/,
    "2027-03-04T09:00:00 01:00": /%2B/,
    "2027-03-04T09:00": /no offset/,
    "1": /^$/,
  };
  for (const [text, hint] of Object.entries(refused)) {
    it(`is not ${text}`, () => {
      const read = readInstant(text);

      assert.match(read.kind === "instant" ? "accepted" : read.hint, hint);
    });
  }

  it("may be a date or an age in a filter", () => {
    const bounds = ["2026-12-25", "1h30m"].map((text) => readBound(text, 9_000_000).ms);

    assert.deepEqual(bounds, [Date.UTC(2026, 11, 25), 3_600_000]);
  });
});

describe("options", () => {
  const read = (options: object) => readOptions(options, ["delayMs", "queue"]);

  it("take a duration under both names, and round milliseconds up", () => {
    const given = [{ delay: "5m" }, { delayMs: "5m" }, { delayMs: 299_999.5, delay: undefined }];

    for (const options of given) assert.deepEqual(read(options), { delayMs: 300_000 });
  });

  it("refuse a duration without a unit, or under both names", () => {
    assert.throws(() => read({ delay: 5 }), /option delay must be a duration .* use delayMs/);
    assert.throws(() => read({ delay: "1M" }), /months and years/);
    assert.throws(() => read({ delay: "5m", delayMs: 1 }), /give only one/);
    assert.throws(() => read({ wait: "5m" }), /unknown option "wait"/);
  });
});

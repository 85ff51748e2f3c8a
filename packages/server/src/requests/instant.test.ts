import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { parseOptionalInstantOrAge, parseInstant } from "./instant.ts";

describe("parseInstant", () => {
  for (const [text, expected] of [
    ["2026-11-22T14:00:00Z", "2026-11-22T14:00:00.000Z"],
    ["2026-11-22t14:00:00z", "2026-11-22T14:00:00.000Z"],
    ["2026-11-22T14:00:00.123456789Z", "2026-11-22T14:00:00.123Z"],
    ["2026-11-22T15:00:00+01:00", "2026-11-22T14:00:00.000Z"],
    ["2026-11-22T08:30:00-05:30", "2026-11-22T14:00:00.000Z"],
    ["2024-02-29T00:00:00Z", "2024-02-29T00:00:00.000Z"],
  ] as const) {
    it(`reads ${text}`, () => {
      assert.equal(parseInstant("runAt", text).toISOString(), expected);
    });
  }

  it("reads what toISOString writes", async () => {
    const date = fc.date({
      min: new Date("1970-01-01T00:00:00Z"),
      max: new Date("2199-12-31T23:59:59.999Z"),
      noInvalidDate: true,
    });
    await fc.assert(
      fc.property(date, (instant) => {
        assert.equal(parseInstant("runAt", instant.toISOString()).getTime(), instant.getTime());
      }),
    );
  });

  for (const [text, hint] of [
    ["*/5 * * * *", ", which looks like a cron expression; a job runs once"],
    ["0 0/1 * 1/1 * ? *", ", which looks like a cron expression; a job runs once"],
    ["@daily", ", which looks like a cron expression; a job runs once"],
    ["2026-11-22", ", which has no time and no offset"],
    ["2026-11-22T14:00:00", ", which has no offset"],
    ["2026-11-22 14:00", ", which has no offset"],
    ["2026-02-30T14:00:00Z", ", which is not in the calendar"],
    ["2026-02-29T14:00:00Z", ", which is not in the calendar"],
    ["2026-11-22T24:00:00Z", ", which is not in the calendar"],
    ["2026-11-22T14:00:00+24:00", ", which is not in the calendar"],
    ["tomorrow", ""],
    ["1795312446", ""],
    ["", ""],
  ] as const) {
    it(`refuses ${JSON.stringify(text)} and says what is expected`, () => {
      assert.throws(() => parseInstant("runAt", text), {
        code: "invalid_argument",
        message:
          "runAt must be an RFC 3339 date and time with an offset such as 2026-11-22T14:00:00Z or " +
          `2026-11-22T15:00:00+01:00, got ${JSON.stringify(text)}${hint}`,
      });
    });
  }

  it("shows only the beginning of a long text", () => {
    assert.throws(
      () => parseInstant("runAt", "x".repeat(1_000_000)),
      /got "x{76}… \(1000000 characters\)$/,
    );
  });

  it("takes or refuses every text without another error", async () => {
    await fc.assert(
      fc.property(fc.string(), (text) => {
        const isRefused = ((): boolean => {
          try {
            return Number.isNaN(parseInstant("runAt", text).getTime());
          } catch (error) {
            return error instanceof Error && error.message.startsWith("runAt must be");
          }
        })();
        assert.ok(isRefused || /^\d{4}-/.test(text));
      }),
    );
  });
});

describe("parseOptionalInstantOrAge", () => {
  const now = Date.parse("2026-11-22T12:00:00Z");

  for (const [text, expected] of [
    ["250ms", "2026-11-22T11:59:59.750Z"],
    ["90s", "2026-11-22T11:58:30.000Z"],
    ["1.5h", "2026-11-22T10:30:00.000Z"],
    ["7d", "2026-11-15T12:00:00.000Z"],
    ["999999999d", "1970-01-01T00:00:00.000Z"],
    ["2026-11-22T15:00:00+01:00", "2026-11-22T14:00:00.000Z"],
  ] as const) {
    it(`reads ${text}`, () => {
      assert.equal(parseOptionalInstantOrAge("createdAfter", text, now)?.toISOString(), expected);
    });
  }

  for (const text of ["24", "-1h", "1M", "h"]) {
    it(`refuses ${text}`, () => {
      assert.throws(() => parseOptionalInstantOrAge("createdAfter", text, now), {
        code: "invalid_argument",
      });
    });
  }
});

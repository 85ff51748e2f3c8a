import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { readIcs } from "./ics.ts";

const fileOf = (...events: readonly string[]) =>
  [
    "BEGIN:VCALENDAR",
    ...events.map((one) => `BEGIN:VEVENT\n${one}\nEND:VEVENT`),
    "END:VCALENDAR",
  ].join("\n");
const read = (...events: readonly string[]) => readIcs(fileOf(...events));

describe("an iCalendar file", () => {
  const START = "DTSTART;VALUE=DATE:20271225";
  const dates = {
    [START]: ["2027-12-25"],
    "DTSTART:20271225": ["2027-12-25"],
    [`${START}\nDTEND;VALUE=DATE:20271227`]: ["2027-12-25", "2027-12-26"],
    [`${START}\nDURATION:P2D\nSUMMARY:a folded\n  line`]: ["2027-12-25", "2027-12-26"],
    "DTSTART;TZID=Europe/Berlin:20271225T000000\nDTEND;TZID=Europe/Berlin:20271226T000000": [
      "2027-12-25",
    ],
    [`${START}\nSTATUS:CANCELLED`]: [],
    [`${START}\nRDATE;VALUE=DATE:20280101`]: ["2027-12-25", "2028-01-01"],
    [`${START}\nRRULE:FREQ=YEARLY;COUNT=3\nEXDATE;VALUE=DATE:20281225`]: [
      "2027-12-25",
      "2029-12-25",
    ],
    "DTSTART;VALUE=DATE:20261126\nRRULE:FREQ=YEARLY;BYMONTH=11;BYDAY=4TH;UNTIL=20290101": [
      "2026-11-26",
      "2027-11-25",
      "2028-11-23",
    ],
  };
  for (const [event, expected] of Object.entries(dates)) {
    it(`has the days of ${JSON.stringify(event)}`, () => {
      assert.deepEqual(read(event), { dates: expected, yearlyDates: [], warnings: [] });
    });
  }

  it("has yearly dates, and expands other rules as far as schedules tick", () => {
    const days = read(
      "DTSTART;VALUE=DATE:19700101\nRRULE:FREQ=YEARLY",
      "DTSTART;VALUE=DATE:20270531\nRRULE:FREQ=YEARLY;BYMONTH=5;BYDAY=-1MO",
    );

    assert.deepEqual(
      [days.yearlyDates, days.dates.length, days.dates.at(-1)],
      [["01-01"], 73, "2099-05-25"],
    );
  });

  it("has the new day of an occurrence that was moved", () => {
    const { dates: days } = read(
      `UID:x\n${START}\nRRULE:FREQ=YEARLY;COUNT=2`,
      "UID:x\nRECURRENCE-ID;VALUE=DATE:20271225\nDTSTART;VALUE=DATE:20271227",
    );

    assert.deepEqual(days, ["2027-12-27", "2028-12-25"]);
  });

  it("refuses an event with a time of day, unless told to leave such events out", () => {
    const file = fileOf(START, "SUMMARY:Party\nDTSTART:20271217T180000Z\nDTEND:20271217T230000Z");

    assert.throws(() => readIcs(file), /"Party" is not an all-day event.*--all-day-only/);
    assert.deepEqual(readIcs(file, true).dates, ["2027-12-25"]);
  });

  it("refuses impossible dates", () => {
    assert.throws(() => read("DTSTART;VALUE=DATE:20270230"), /20270230 is not in the calendar/);
    assert.throws(() => read(`${START}\nRRULE:FREQ=DAILY`), /more than 10000 dates/);
  });
});

import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { readUntil } from "./read-until.ts";

const MONTHS =
  "January February March April May June July August September October November December";

describe("the end of a wait", () => {
  it("is read in every untidy form exactly if the calendar has its day", () => {
    for (const year of [2027, 2028])
      for (const [index, name] of MONTHS.split(" ").entries())
        for (const day of [13, 28, 29, 30, 31]) {
          const month = index + 1;
          const exists = new Date(year, index, day).getMonth() === index;
          for (const text of [
            `${name} ${day}, ${year}`,
            `${day} ${name.slice(0, 3)} ${year} 01:02:03 +0100`,
            `Mon ${name.slice(0, 3)} ${day} 01:02:03 UTC ${year}`,
            `${year}/${month}/${day} 01:30`,
            `${month}/${day}/${year}`,
          ])
            assert.equal(readUntil(text).ms, exists ? Date.parse(text) : undefined, text);
        }
  });
});

import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { unacceptedChanges } from "./accepted.ts";

const PEEK = "sdk > Client > peek was removed";
const PORT = "settings > http_port lost: default 1";

describe("a breaking change", () => {
  it("fails without an entry", () => {
    assert.match(unacceptedChanges([PEEK], "# None.\n").join(), /^sdk > Client > peek was removed/);
  });

  it("passes with an entry and a reason, which several entries can share", () => {
    for (const text of [`# A.\n${PEEK}\n${PORT}\n  Unsafe.\n`, `${PEEK}\n  A.\n\n${PORT}\n  B.`])
      assert.deepEqual(unacceptedChanges([PEEK, PORT], text), []);
  });

  it("does not pass by the entry of another item with its name, or by a reason that quotes it", () => {
    const other = "python > Client > peek was removed";

    const problems = unacceptedChanges([PEEK, other], `${other}\n  ${PEEK}\n`);

    assert.deepEqual(
      problems.map((one) => one.split("\n")[0]),
      [PEEK],
    );
  });

  it("does not pass by the reason of another paragraph", () => {
    assert.deepEqual(unacceptedChanges([PEEK, PORT], `${PEEK}\n\n${PORT}\n  Unsafe.\n`), [
      `contracts/accepted.txt: add an indented reason below "${PEEK}".`,
    ]);
  });
});

describe("an entry that matches no change", () => {
  it("fails", () => {
    assert.match(unacceptedChanges([], `${PEEK}\n  Unsafe.`).join(), /peek .* matches no change/);
  });

  it("passes if the changes are not all known, as in a shallow clone", () => {
    assert.deepEqual(unacceptedChanges([], `${PEEK}\n  Unsafe.`, false), []);
  });
});

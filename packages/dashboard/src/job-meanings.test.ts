import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { meaningsOf } from "./job-meanings.ts";

const kinds = (text: string) =>
  meaningsOf(text, [{ name: "mail.send" }], [{ name: "mail" }]).map(({ kind }) => kind);

describe("meaningsOf", () => {
  const id = "01a283d1-0b64-7000-9483-38e3f96f6138";
  const cases = [
    ["", []],
    ["MAIL", ["task", "queue", "search", "tag", "error"]],
    ["retry", ["state", "search", "tag", "error"]],
    ["1.5", ["version", "search", "tag", "error"]],
    ["customer:42", ["tag", "search"]],
    [id, ["id"]],
    [id.slice(0, 8), ["id", "search", "tag", "error"]],
    [id.slice(0, 15), ["id", "search", "tag", "error"]],
    ["01a283d", ["search", "tag", "error"]],
  ] as const;
  for (const [text, expected] of cases) {
    it(`offers ${expected.join(", ") || "nothing"} for ${JSON.stringify(text)}`, () => {
      assert.deepEqual(kinds(text), expected);
    });
  }
});

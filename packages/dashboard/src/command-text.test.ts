import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { describe, it } from "node:test";

import { POSIX } from "../../server/test/platforms.ts";
import { cliText } from "./command-text.ts";

describe("a copied command", () => {
  it("gives a shell exactly the user's text", POSIX, () => {
    const tag = `it's $(echo x) \`y\` "z" *;\n`;
    const text = cliText(
      ["list"],
      { tag, state: ["dead", "queued"], errorCode: "E", version: "2", createdAfter: "1h" },
      ["-1"],
    );

    const words = execFileSync("sh", ["-c", `baton() { printf '%s|' "$@"; }; ${text}`], {
      encoding: "utf8",
    });

    assert.equal(
      words,
      `list|--tag=${tag}|--state=dead,queued|--error=E|--source-version=2|--created-after=1h|--|-1|`,
    );
  });
});

import assert from "node:assert/strict";
import { it } from "node:test";

import { shellWords } from "../../../test/risks/shell-words.ts";
import { printable } from "../../cli/output/terminal.ts";
import { commandText, shellText } from "./command-line.ts";

it("a shell reads every printed word back as it was", async () => {
  const ascii = Array.from({ length: 127 }, (_, code) => String.fromCharCode(code + 1));
  const parts = [...ascii, "", "é😀", "\u202e", "\u0085", "$HOME", "{a,b}", "baton runs"];
  const words = parts.flatMap((part) => [part, `${part}a`, `'${part}`, `\\${part}\n`]);

  assert.deepEqual(await shellWords(printable(shellText(words))), words);
});

it("names that begin with a hyphen are not taken for flags", () => {
  assert.equal(
    commandText({ name: "runs move", operands: ["--all"], flags: { to: "-V" } }, "shop"),
    "baton runs move --to=-V --namespace shop -- --all",
  );
});

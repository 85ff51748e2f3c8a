/** Names what comes along with YAML from a web page, a chat or an editor, and cannot be seen in a message about its syntax. */
import { HIDDEN_IN_VALUE, ODD_SPACE, ZERO_WIDTH } from "@baton/sdk/internal";
import { visit, type Document } from "yaml";

import type { Remark } from "./yaml-scalars.ts";

const IN_WRONG_LINE = new RegExp(String.raw`\t(?<=^[ -]*\t)|${ODD_SPACE}|${ZERO_WIDTH}`, "m");

/** In the order of the text. */
export function pastedRemarks(text: string, documents: readonly Document[]): readonly Remark[] {
  const offsets = new Set<number>();
  const search = (pattern: RegExp, start: number, end: number): void => {
    const at = text.slice(start, end).search(pattern);
    if (at >= 0) offsets.add(start + at);
  };
  for (const document of documents) {
    visit(document, {
      Scalar: (_key, { type, range }) => {
        if (type === "PLAIN" && range) search(HIDDEN_IN_VALUE, range[0], range[1]);
      },
    });
    const [start, end] = document.errors[0]?.pos ?? [];
    if (start !== undefined)
      search(
        IN_WRONG_LINE,
        text.lastIndexOf("\n", start) + 1,
        text.indexOf("\n", end) + 1 || text.length,
      );
  }
  const remarks = [...offsets].map((at) => ({ at, message: messageOf(text.charAt(at)) }));
  const fence = text.search(/^```/m);
  if (fence >= 0) remarks.push({ at: fence, message: "is a code fence of Markdown; remove it" });
  return remarks.sort((a, b) => a.at - b.at);
}

function messageOf(character: string): string {
  const code = `U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}`;
  if (character === "\t") return `has a tab (${code}), which cannot indent YAML; type spaces`;
  if (new RegExp(ZERO_WIDTH).test(character))
    return `has a zero-width character (${code}); remove it`;
  const name = /[\u00A0\u2007\u202F]/.test(character) ? "no-break" : "Unicode";
  return `has a ${name} space (${code}), which is no space in YAML; type a space`;
}

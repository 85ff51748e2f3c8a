/** YAML values that keep all their digits, as those of JSON do, and remarks where YAML changes what was typed. */
import { HIDDEN_IN_VALUE } from "@baton/sdk/internal";
import { isPair, visit, type Document } from "yaml";

import { canonicalJson, readNumber } from "../base/json/exact-json.ts";

export interface Remark {
  /** An offset in the text. */
  readonly at: number;
  readonly message: string;
  /** The author may well have meant another value than YAML reads. */
  readonly isAmbiguity?: boolean;
}

const DECIMAL = /^(?:\+|(-))?(\d*)(?:(\.\d+)|\.)?([eE][-+]?\d+)?$/;
/** A postal code, a phone number, or a hash such as 1234e56. */
const NO_NUMBER = /^(?:-?0[\dxo]|\+|\d{2,}e\d+$|-?\.[a-z])/i;

/** A mask or a file mode, unlike an address or a hash. */
const SHORT_RADIX = /^0[xo][\da-f]{1,8}$/i;
/** After these, `#3 tries` is a comment. */
const WHOLE_VALUE = /^(?:[\d.]+|true|false)$/;

/** Replaces the doubles of a document with exact numbers, where they differ. A key becomes text. */
export function keepTyped(document: Document, fileText: string): readonly Remark[] {
  const remarks: Remark[] = document.warnings.map(({ pos: [at], message }) => ({ at, message }));
  visit(document, {
    Scalar: (role, node, path) => {
      const { source = "", comment, range } = node;
      const remark = (message: string, isAmbiguity = true): void =>
        void remarks.push({ at: range?.[0] ?? 0, message, isAmbiguity });
      if (node.type === "PLAIN" && /^[\da-f]{3,8}$|^\d/i.test(comment ?? ""))
        remark(
          "the value ends at #, which starts a comment; put it in quotes to keep the rest, or put a space after the #",
          !WHOLE_VALUE.test(source),
        );
      const [start = 0, end = 0] = range ?? [];
      const hidden = node.type === "PLAIN" && HIDDEN_IN_VALUE.exec(fileText.slice(start, end));
      if (hidden) {
        const code = hidden[0].charCodeAt(0).toString(16).toUpperCase().padStart(4, "0");
        const message = `has the invisible character U+${code}, which YAML reads as part of a name or value; remove it, or type a space`;
        remarks.push({ at: start + hidden.index, message });
      }
      if (typeof node.value !== "number") return;
      const text = inJsonSyntax(source);
      // YAML 1.1 has other rules: there, 010 is 8.
      const number =
        text === undefined || Number(text) !== node.value ? node.value : readNumber(text);
      const pair = path.at(-1);
      if (role === "key" && isPair(pair) && pair.value === null)
        remark(
          `${source} is a key without a value; a comma ends the value before it, so put that in quotes`,
        );
      const isVersion =
        isPair(pair) && /^v$|version/i.test(String(pair.key)) && /\.\d+0$/.test(source);
      if (NO_NUMBER.test(source) || isVersion)
        remark(
          `${source} is read as the number ${Number.isFinite(node.value) ? canonicalJson(number) : node.value}; put it in quotes to keep it as text, or write the number plainly`,
          node.tag === undefined && !SHORT_RADIX.test(source),
        );
      node.value = role === "key" ? canonicalJson(number) : number;
    },
  });
  return remarks;
}

/** `+.50` as `0.50`; undefined for `.inf` and the like. */
function inJsonSyntax(source: string): string | undefined {
  if (/^0(?:x[\da-fA-F]+|o[0-7]+)$/.test(source)) return String(BigInt(source));
  const match = DECIMAL.exec(source);
  if (match === null) return undefined;
  const [, minus = "", whole = "", fraction = "", exponent = ""] = match;
  return `${minus}${whole.replace(/^0+/, "") || "0"}${fraction}${exponent}`;
}

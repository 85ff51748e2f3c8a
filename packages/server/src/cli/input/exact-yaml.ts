/** YAML whose numbers keep all digits, as those of JSON do. */
import { Document, visit, type ScalarTag } from "yaml";

import { canonicalJson, isExactNumber, readNumber } from "../../base/json/exact-json.ts";
import { printableLines } from "../output/terminal.ts";

const DECIMAL = /^(?:\+|(-))?(\d*)(?:(\.\d+)|\.)?([eE][-+]?\d+)?$/;

/** Replaces the doubles of a document with exact numbers, where they differ. A key becomes text. */
export function keepDigits(document: Document): void {
  visit(document, {
    Scalar: (role, node) => {
      const text = typeof node.value === "number" ? inJsonSyntax(node.source ?? "") : undefined;
      // YAML 1.1 has other rules: there, 010 is 8.
      if (text === undefined || Number(text) !== node.value) return;
      const number = readNumber(text);
      node.value = role === "key" ? canonicalJson(number) : number;
    },
  });
}

/** `+.50` as `0.50`; undefined for `.inf` and the like. */
function inJsonSyntax(source: string): string | undefined {
  if (/^0(?:x[\da-fA-F]+|o[0-7]+)$/.test(source)) return String(BigInt(source));
  const match = DECIMAL.exec(source);
  if (match === null) return undefined;
  const [, minus = "", whole = "", fraction = "", exponent = ""] = match;
  return `${minus}${whole.replace(/^0+/, "") || "0"}${fraction}${exponent}`;
}

const EXACT_NUMBER: ScalarTag = {
  tag: "tag:yaml.org,2002:float",
  default: true,
  identify: isExactNumber,
  resolve: readNumber,
  stringify: ({ value }) => JSON.stringify(value),
};

/** Text that could steer a terminal is in double quotes, where its printable form means the same. */
export function yamlText(value: unknown): string {
  const document = new Document(value, { customTags: [EXACT_NUMBER] });
  visit(document, {
    Scalar: (_role, node) => {
      const text = node.value;
      if (typeof text === "string" && printableLines(text) !== text) node.type = "QUOTE_DOUBLE";
    },
  });
  return document.toString({ lineWidth: 0 }).trimEnd();
}

/** YAML whose numbers keep all digits, as those of JSON do. */
import { Document, visit, type ScalarTag } from "yaml";

import { isExactNumber, readNumber } from "../../base/json/exact-json.ts";
import { printableLines } from "../output/terminal.ts";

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

/** Definitions as YAML. */
import { parseDocument, visit } from "yaml";

/** Text that means the same without quotes, unless it is one of YAML's words. */
const PLAIN = /^[a-z_$][^\n]*$/i;
const WORD = /^(?:true|false|null|yes|no|on|off|y|n)$/i;

/** Numbers keep their digits. @param json JSON text */
export function yamlText(json: string): string {
  // In this schema a number is the text that was written.
  const document = parseDocument(json, { schema: "failsafe" });
  visit(document, {
    Collection: (_key, node) => {
      node.flow = node.items.length === 0;
    },
    Scalar: (_key, node) => {
      const text = String(node.value);
      if (PLAIN.test(text) && !WORD.test(text)) node.type = "PLAIN";
    },
  });
  return document.toString({ lineWidth: 0 });
}

/** @throws Error with the line of the first fault */
export function readYaml(text: string): object {
  const document = parseDocument(text);
  const [fault] = document.errors;
  if (fault !== undefined) throw new Error(fault.message.split(":\n", 1)[0]);
  const value: unknown = document.toJS();
  if (typeof value !== "object" || value === null)
    throw new Error("Expected names with values, such as name: example");
  return value;
}

/** Definitions as YAML. */
import { parseDocument, visit } from "yaml";
import { HIDDEN_IN_VALUE } from "../../../sdk/src/portable/hidden-characters.ts";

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
      if (PLAIN.test(text) && !WORD.test(text) && !HIDDEN_IN_VALUE.test(text)) node.type = "PLAIN";
    },
  });
  return document.toString({ lineWidth: 0 });
}

/** A `#` in quotes or in a block of text is no comment. */
export function hasComments(yaml: string): boolean {
  if (!yaml.includes("#")) return false;
  const document = parseDocument(yaml);
  let isFound = Boolean(document.comment ?? document.commentBefore);
  visit(document, {
    Node: (_key, node) => void (isFound ||= Boolean(node.comment ?? node.commentBefore)),
  });
  return isFound;
}

/** @throws Error with the line of the first fault */
export function readYaml(text: string): object {
  const document = parseDocument(text);
  const lineAt = (offset: number): number => text.slice(0, offset).split("\n").length;
  visit(document, {
    Scalar: (_key, { type, range, source = "", value, comment }) => {
      const isChanged =
        typeof value === "number"
          ? /^(?:-?0\d|\+)/.test(source)
          : typeof value !== "boolean" && /^[\da-f]{3,8}$|^\d/i.test(comment ?? "");
      if (type === "PLAIN" && range && isChanged)
        throw new Error(
          `Line ${lineAt(range[0])} has a value that YAML changes. Put it in quotes.`,
        );
      const found =
        type === "PLAIN" && range && HIDDEN_IN_VALUE.exec(text.slice(range[0], range[1]));
      if (!found) return;
      const code = found[0].charCodeAt(0).toString(16).toUpperCase().padStart(4, "0");
      const name = code === "00A0" ? "a no-break space" : "an invisible character";
      throw new Error(
        `Line ${lineAt(range[0] + found.index)} has ${name} (U+${code}). Replace it, or put the value in quotes.`,
      );
    },
  });
  const tab = document.errors.find(({ code }) => code === "TAB_AS_INDENT");
  if (tab !== undefined)
    throw new Error(`Line ${lineAt(tab.pos[0])} has a tab. Indent with spaces.`);
  const [fault] = document.errors;
  if (fault !== undefined) throw new Error(fault.message.split(":\n", 1)[0]);
  const value: unknown = document.toJS();
  if (typeof value !== "object" || value === null)
    throw new Error("Expected names with values, such as name: example");
  return value;
}

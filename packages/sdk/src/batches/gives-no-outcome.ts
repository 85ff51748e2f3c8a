/**
 * Detects from a batch handler's source text that it can never give an item an outcome. That is so if every mention of its list and of its
 * items matches a pattern that only reads them. Any other mention, even in a comment, might pass an item to code that calls `succeed` or
 * `fail`.
 */
const NAME = String.raw`[\w$]+`;
const PARAMETER = new RegExp(
  String.raw`^(?:[\w$\s]*\(\s*(${NAME})?\s*[,)]|(?:async\s+)?(${NAME})\s*=>)`,
);
/** A name, which is captured, or a pattern without a rest or computed keys. */
const ITEM = String.raw`\s*(?:(${NAME})|\{[\w$\s,:{}]*\})\s*`;
const FIELD = String.raw`\s*\??\.(?:input|inputText|job|idempotencyKey|fence|signal|log|progress|heartbeat|stream|enqueue)\b`;
const LOOP = String.raw`\bfor\s*\(\s*(?:const|let|var)\b`;
const UNREADABLE = /\b(?:succeed|fail|arguments|eval)\b|\[native code\]|\\u/;

/** False if in doubt. */
export function givesNoOutcome(source: string): boolean {
  const head = PARAMETER.exec(source);
  if (head === null || UNREADABLE.test(source)) return false;
  const name = head[1] ?? head[2];
  if (name === undefined) return true;
  const list = mentionOf(name);
  const callback = String.raw`${list}\s*\.(?:map|flatMap|forEach)\(\s*(?:async\b\s*)?`;
  const element = String.raw`${list}\[[\w$\s+-]+\]`;
  const reads = [
    String.raw`${LOOP}${ITEM}of\s+${list}\s*\)`,
    String.raw`${LOOP}\s*\[\s*${NAME}\s*,${ITEM}\]\s*of\s+${list}\.entries\(\)\s*\)`,
    // A third parameter would be the list.
    String.raw`${callback}\(${ITEM}(?:,\s*${NAME}\s*)?\)\s*=>`,
    String.raw`${callback}(${NAME})\s*=>`,
    String.raw`\b(?:const|let|var)\b${ITEM}=\s*${element}\s*;`,
    String.raw`${element}${FIELD}|${list}\.length\b`,
  ];
  const escapes = [list];
  let rest = source.slice(head[0].length);
  for (const read of reads) {
    rest = rest.replace(new RegExp(read, "g"), (_, item: unknown) => {
      if (typeof item === "string") escapes.push(`${mentionOf(item)}(?!${FIELD})`);
      return ";";
    });
  }
  return !new RegExp(escapes.join("|")).test(rest);
}

/** A pattern that matches the variable, but not a property of the same name. */
function mentionOf(name: string): string {
  return String.raw`(?<![\w$]\.?)${name.replaceAll("$", "\\$")}(?![\w$])`;
}

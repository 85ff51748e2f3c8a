/** Lays JSON text out without parsing it: numbers and escapes stay as their author wrote them. */

const TOKENS = /"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g;
const INDENT = "  ";
/** Deeper levels stand below each other: 200 of them would be pages of white. */
const INDENTED_LEVELS_MAX = 20;

/**
 * @param text valid JSON
 * @param charactersMin of the text that are enough: it may end somewhere behind them
 */
export function formatJson(text: string, charactersMin = Infinity): string {
  const parts: string[] = [];
  let depth = 0;
  let previous = "";
  const newLine = () => parts.push("\n", INDENT.repeat(Math.min(depth, INDENTED_LEVELS_MAX)));
  for (const { 0: token, index } of text.matchAll(TOKENS)) {
    if (index > charactersMin) break;
    const isOpening = previous === "{" || previous === "[";
    if (token === "}" || token === "]") {
      depth -= 1;
      if (!isOpening) newLine();
    } else if (isOpening) newLine();
    parts.push(token);
    if (token === "{" || token === "[") depth += 1;
    else if (token === ",") newLine();
    else if (token === ":") parts.push(" ");
    previous = token;
  }
  return parts.join("");
}

const INVISIBLE =
  /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u200b-\u200f\u2028-\u202e\u2060-\u2069\ufeff]/g;

/** Shows characters that hide, or that turn the direction of what follows, by their codes. */
export function visibleText(text: string): string {
  return text.replace(
    INVISIBLE,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

const CIPHERTEXT = /(\{\s*"\$baton":\s*"encoded:[\w.-]{1,64}:[\da-f]*:)[A-Za-z\d+/=]+(?="\s*\})/g;

/** For display only: an encrypted value would use up all the characters that a view shows. */
export function withoutCiphertexts(text: string): string {
  return text.replace(CIPHERTEXT, "$1");
}

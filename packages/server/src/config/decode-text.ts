import { isUtf8 } from "node:buffer";
import { markedEncoding } from "@baton/sdk/internal";

/**
 * The text of a file as editors save it: UTF-8 or UTF-16, with or without a byte order mark, and with any kind of line end.
 *
 * @throws Error for other encodings: a guess could change a password
 */
export function decodeText(bytes: Buffer): string {
  const encoding = markedEncoding(bytes) ?? "utf-8";
  const text = new TextDecoder(encoding).decode(bytes).replaceAll(/\r\n?/g, "\n");
  if (text.includes("\0")) throw new Error("it is neither UTF-8 nor UTF-16. Save it as UTF-8.");
  if (encoding !== "utf-8" || isUtf8(bytes)) return text;
  // In a comment it does no harm.
  const line = text.split("\n").findIndex((one) => one.replace(/(^|\s)#.*/, "").includes("\uFFFD"));
  if (line >= 0) throw new Error(`line ${line + 1} is not UTF-8. Save the file as UTF-8.`);
  return text;
}

/**
 * The text of a file, without a byte order mark, and with line feeds for all kinds of line end.
 *
 * @param advice ends the message of a refusal
 * @throws Error for bytes of another encoding: a guess could change a password
 */
export function decodeText(
  bytes: Uint8Array,
  encoding = "UTF-8",
  advice = "Save it as UTF-8.",
): string {
  const decoder = new TextDecoder(encoding, { fatal: true });
  let text: string;
  try {
    text = decoder.decode(bytes);
  } catch (cause) {
    const lines = new TextDecoder(encoding).decode(bytes).split("\n");
    const line = lines.findIndex((one) => one.includes("\uFFFD")) + 1;
    throw new Error(`line ${line} is not ${encoding}. ${advice}`, { cause });
  }
  // The bytes of Latin letters in UTF-16 are valid in most other encodings, with a zero beside each letter.
  if (text.includes("\0")) throw new Error(`it has zero bytes, as UTF-16 does. ${advice}`);
  return text.replaceAll(/\r\n?/g, "\n");
}

/** The advice of a command that has the option `--encoding`. */
export const ENCODING_ADVICE =
  "Save it as UTF-8, or set --encoding, for example to windows-1252 or utf-16le.";

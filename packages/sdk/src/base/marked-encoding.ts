/** The encoding of a file, by its byte order mark. Without one, UTF-16 shows in the zero byte of a Latin letter (YAML 1.2 §5.2). */
export function markedEncoding([first, second]: Uint8Array): string | undefined {
  if (first === 0xef && second === 0xbb) return "utf-8";
  if (first === 0 || (first === 0xfe && second === 0xff)) return "utf-16be";
  return second === 0 || (first === 0xff && second === 0xfe) ? "utf-16le" : undefined;
}

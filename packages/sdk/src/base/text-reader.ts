import { BinaryReader } from "@bufbuild/protobuf/wire";

/** A decoder puts this character in place of invalid UTF-8. A valid text can also contain it. */
const REPLACEMENT = "\uFFFD";

/**
 * Decodes strings without creating a view of their bytes first. Most fields are short strings, and the views took a third of the time to
 * decode a job. A byte order mark is kept as part of the string.
 */
export class TextReader extends BinaryReader {
  readonly #bytes: Buffer;
  readonly #decodeUtf8: ((bytes: Uint8Array) => string) | undefined;

  /**
   * @param decodeUtf8 called for strings that may be invalid UTF-8, and may throw
   * @default replaces invalid bytes with U+FFFD
   */
  constructor(bytes: Uint8Array, decodeUtf8?: (bytes: Uint8Array) => string) {
    super(bytes, decodeUtf8);
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#decodeUtf8 = decodeUtf8;
  }

  /** @throws RangeError the message ends before the text does */
  override string(): string {
    const end = this.uint32() + this.pos;
    if (end > this.len) throw new RangeError("premature EOF");
    const text = this.#bytes.toString("utf8", this.pos, end);
    const isOdd = this.#decodeUtf8 !== undefined && text.includes(REPLACEMENT);
    const read = isOdd ? this.#decodeUtf8(this.#bytes.subarray(this.pos, end)) : text;
    this.pos = end;
    return read;
  }
}

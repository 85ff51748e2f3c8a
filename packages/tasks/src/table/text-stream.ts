/** Bytes as text without a byte order mark, and with line feeds for all kinds of line end. */
import { TextDecoder } from "node:util";

import { TableError } from "./table-error.ts";

/** Can be read several times. */
export type Bytes = () => AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

export class TextStream {
  /** The standard name, such as `utf-8` for `UTF8`. */
  readonly encoding: string;
  readonly #bytes: Bytes;
  readonly #option: string;

  /** @param option the name of the option that gives the encoding, for messages */
  constructor(bytes: Bytes, encoding: string | undefined, option: string) {
    this.encoding = new TextDecoder(encoding).encoding;
    this.#bytes = bytes;
    this.#option = option;
  }

  /** @throws TableError for bytes of another encoding */
  async *[Symbol.asyncIterator](): AsyncGenerator<string, void, undefined> {
    const decoder = new TextDecoder(this.encoding, { fatal: true });
    let [isFirst, followsReturn] = [true, false];
    for await (const bytes of this.#bytes()) {
      const chunk = this.#decode(decoder, bytes);
      if (chunk === "") continue;
      if (isFirst && isMisread(chunk, bytes, this.encoding)) throw this.#refusal("");
      const text: string = followsReturn && chunk.startsWith("\n") ? chunk.slice(1) : chunk;
      [isFirst, followsReturn] = [false, chunk.endsWith("\r")];
      yield text.includes("\r") ? text.replaceAll(/\r\n?/g, "\n") : text;
    }
    this.#decode(decoder, undefined);
  }

  /** @param bytes undefined at the end, which must not be inside a character */
  #decode(decoder: TextDecoder, bytes: Uint8Array | undefined): string {
    try {
      return decoder.decode(bytes, { stream: bytes !== undefined });
    } catch {
      const near = /.{0,20}\uFFFD.{0,20}/u.exec(new TextDecoder(this.encoding).decode(bytes));
      throw this.#refusal(near === null ? "" : ` near ${JSON.stringify(near[0])}`);
    }
  }

  #refusal(place: string): TableError {
    return new TableError(
      `The text is not valid ${this.encoding}${place}. ` +
        `Save the file as UTF-8, or set ${this.#option}, for example to windows-1252 or utf-16le.`,
    );
  }
}

const UTF8_MARK = Buffer.from("\uFEFF");

/**
 * Some wrong encodings fit the bytes, and would give wrong values without an error. The start then has the byte order mark of UTF-8, that
 * of UTF-16 reversed, or the zeros of UTF-16. In a Cyrillic or Arabic header, only a delimiter or the line end has such a zero.
 */
function isMisread(start: string, bytes: Uint8Array, encoding: string): boolean {
  if (encoding !== "utf-8" && UTF8_MARK.equals(bytes.subarray(0, UTF8_MARK.length))) return true;
  const firstLine = /^[^\r\n]*[\r\n]?.?/.exec(start)?.[0] ?? "";
  return start.startsWith("\uFFFE") || firstLine.includes("\0");
}

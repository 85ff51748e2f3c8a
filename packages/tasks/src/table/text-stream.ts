/** Bytes as text without a byte order mark, and with line feeds for all kinds of line end. */
import { isAscii } from "node:buffer";
import { TextDecoder } from "node:util";
import { markedEncoding } from "@baton/sdk/internal";

import { TableError } from "./table-error.ts";

/** Can be read several times. The first chunk has at least two bytes, if there are two. */
export type Bytes = () => AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

export class TextStream {
  /** Final once all text was read: text counts as UTF-8 until a byte shows that it is not. */
  encoding = "utf-8";
  readonly #bytes: Bytes;
  readonly #given: string | undefined;
  readonly #option: string;

  /** @param option the name of the option that gives the encoding, for messages */
  constructor(bytes: Bytes, encoding: string | undefined, option: string) {
    this.#bytes = bytes;
    this.#given = encoding;
    this.#option = option;
  }

  /** @throws TableError for bytes of another encoding */
  async *[Symbol.asyncIterator](): AsyncGenerator<string, void, undefined> {
    let followsReturn = false;
    for await (const chunk of this.#decoded()) {
      if (chunk === "") continue;
      const text: string = followsReturn && chunk.startsWith("\n") ? chunk.slice(1) : chunk;
      followsReturn = chunk.endsWith("\r");
      yield text.includes("\r") ? text.replaceAll(/\r\n?/g, "\n") : text;
    }
  }

  async *#decoded(): AsyncGenerator<string, void, undefined> {
    let decoder: TextDecoder | undefined;
    let mayBeWindows = this.#given === undefined;
    // The end of the last chunk, if it may be the start of a character.
    let held: Uint8Array = EMPTY;
    for await (const part of withEnd(this.#bytes())) {
      const bytes = Buffer.concat([held, part ?? EMPTY]);
      decoder ??= new TextDecoder(markedEncoding(bytes) ?? this.#given ?? "utf-8", { fatal: true });
      mayBeWindows &&= decoder.encoding === "utf-8";
      const end = mayBeWindows && part !== undefined ? lastAsciiEnd(bytes) : bytes.length;
      const chunk = bytes.subarray(0, end);
      held = bytes.subarray(end);
      if (mayBeWindows && !isAscii(chunk)) {
        mayBeWindows = false;
        if (!/[^\p{ASCII}\uFFFD]|^[^\uFFFD]*$/u.test(chunk.toString()))
          decoder = new TextDecoder("windows-1252");
      }
      this.encoding = decoder.encoding;
      yield this.#decode(decoder, chunk, part !== undefined);
    }
  }

  #decode(decoder: TextDecoder, chunk: Uint8Array, stream: boolean): string {
    try {
      return decoder.decode(chunk, { stream });
    } catch (cause) {
      const near = /.{0,20}\uFFFD.{0,20}/u.exec(new TextDecoder(decoder.encoding).decode(chunk));
      const place = near === null ? "" : ` near ${JSON.stringify(near[0])}`;
      throw new TableError(
        `The text is not valid ${decoder.encoding}${place}. Save the file as UTF-8, or set ${this.#option}.`,
        { cause },
      );
    }
  }
}

const EMPTY = new Uint8Array();
/** UTF-8 needs no more for one character. */
const HELD_BYTES_MAX = 4;

/** Where to cut, so that the first character outside of ASCII is seen whole. */
function lastAsciiEnd(bytes: Buffer): number {
  const end = bytes.findLastIndex((byte) => byte < 0x80) + 1;
  return bytes.length - end > HELD_BYTES_MAX ? bytes.length : end;
}

async function* withEnd(chunks: ReturnType<Bytes>): AsyncGenerator<Uint8Array | undefined> {
  yield* chunks;
  yield undefined;
}

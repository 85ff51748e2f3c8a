/**
 * Masks secrets in the chunks of one stream, also those that are split across chunks.
 *
 * The strings at one path of successive chunks form a text, and so do those of chunks with the same id. While a text ends like the
 * start of a secret, its chunks and all later ones are held back. The number and order of chunks never change.
 */
import { redactJson, type Redactor } from "../base/redactor.ts";
import { readValue, stringifyValue } from "../values/large-integers.ts";

/**
 * A text often ends with so short a prefix of a secret by chance, so it is held only for `HOLD_MS`. The rest of the secret is still masked.
 */
const SHORT_START_CHARACTERS = 3;
const HOLD_MS = 1_000;
/** Beyond these limits, held chunks are released even if they end with a longer prefix of a secret. */
const HELD_CHUNKS_MAX = 10_000;
const HELD_CHARACTERS_MAX = 4 * 1024 * 1024;
const TEXTS_MAX = 1_000;
/** Such as `id`, `toolCallId` and `index`. */
const ID_KEY = /^(?:id|index)$|Id$|_id$/;

interface Chunk {
  readonly number: number;
  readonly characters: number;
  readonly value: unknown;
}

/** A string in a chunk. */
interface Piece {
  readonly number: number;
  readonly holder: object;
  readonly key: string;
  text: string;
}

export class ChunkMask {
  readonly #redactor: Redactor;
  readonly #emit: (json: string) => void;
  readonly #held: Chunk[] = [];
  /** For each text that ends with a prefix of a secret: the pieces that contain the prefix, and its length. */
  readonly #starts = new Map<string, { readonly pieces: Piece[]; readonly length: number }>();
  #heldCharacters = 0;
  #releasedCount = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(redactor: Redactor, emit: (json: string) => void) {
    this.#redactor = redactor;
    this.#emit = emit;
  }

  add(json: string): void {
    const value = readValue(redactJson(json, this.#redactor.data));
    const chunk = {
      number: this.#releasedCount + this.#held.length,
      characters: json.length,
      value,
    };
    this.#held.push(chunk);
    this.#heldCharacters += json.length;
    this.#visit({ number: chunk.number, holder: chunk, key: "value" }, "", "");
    this.#release(0);
  }

  /** No chunk follows. */
  flush(): void {
    this.#release(Infinity);
  }

  #visit(place: Omit<Piece, "text">, path: string, id: string): void {
    const value: unknown = Reflect.get(place.holder, place.key);
    if (typeof value === "string" && value !== "") {
      const piece = { ...place, text: value };
      if (id !== "") this.#extend(`${path} ${id}`, piece);
      this.#extend(path, piece);
    } else if (typeof value === "object" && value !== null) {
      const ids = Object.entries(value).filter(([key]) => ID_KEY.test(key));
      const inner = ids.length === 0 ? id : id + stringifyValue(ids);
      for (const key of Object.keys(value)) {
        if (!ID_KEY.test(key))
          this.#visit({ ...place, holder: value, key }, `${path}.${key}`, inner);
      }
    }
  }

  #extend(name: string, piece: Piece): void {
    const pieces = [...(this.#starts.get(name)?.pieces ?? []), piece];
    if (pieces.length > 1) this.#maskAcross(pieces, piece);
    const length = this.#redactor.startLength(textOf(pieces));
    this.#starts.delete(name);
    if (length === 0) return;
    let covered = 0;
    const first = pieces.findLastIndex(({ text }) => (covered += text.length) >= length);
    this.#starts.set(name, { pieces: pieces.slice(first), length });
    const [oldest = ""] = this.#starts.keys();
    if (this.#starts.size > TEXTS_MAX) this.#starts.delete(oldest);
  }

  /** Masks a secret that spans pieces. The first piece that is still held gets the secret's reference, and later pieces lose their part. */
  #maskAcross(pieces: readonly Piece[], last: Piece): void {
    const whole = textOf(pieces);
    const match = this.#redactor.findAcross(whole, whole.length - last.text.length);
    if (match === undefined) return;
    let { start, end, reference } = match;
    for (const piece of pieces) {
      const { text, number, holder, key } = piece;
      if (start < text.length && number >= this.#releasedCount) {
        piece.text = text.slice(0, Math.max(0, start)) + reference + text.slice(end);
        Reflect.set(holder, key, piece.text);
        reference = "";
      }
      start -= text.length;
      end -= text.length;
    }
  }

  /** Emits the held chunks, up to the first one that is part of a secret's prefix longer than `harmlessLength`. */
  #release(harmlessLength: number): void {
    let until = this.#releasedCount + this.#held.length;
    for (const { pieces, length } of this.#starts.values()) {
      if (length <= harmlessLength) continue;
      const first = pieces.find(({ number }) => number >= this.#releasedCount);
      until = Math.min(until, first?.number ?? until);
    }
    for (let [chunk] = this.#held; chunk !== undefined; [chunk] = this.#held) {
      const isFull =
        this.#held.length > HELD_CHUNKS_MAX || this.#heldCharacters > HELD_CHARACTERS_MAX;
      if (chunk.number >= until && !isFull) break;
      this.#held.shift();
      this.#heldCharacters -= chunk.characters;
      this.#releasedCount += 1;
      clearTimeout(this.#timer);
      this.#timer = undefined;
      this.#emit(stringifyValue(chunk.value));
    }
    if (this.#held.length > 0)
      this.#timer ??= setTimeout(() => {
        this.#timer = undefined;
        this.#release(SHORT_START_CHARACTERS);
      }, HOLD_MS).unref();
  }
}

function textOf(pieces: readonly Piece[]): string {
  return pieces.map(({ text }) => text).join("");
}

/** The end of a stream as a page shows it: with resets applied, and bounded. */
import { chunkText } from "../../../sdk/src/portable/chunk-text.ts";
import type { StreamChunk, StreamReset } from "../../../sdk/src/portable/stream-events.ts";
import { rawMembers } from "../api/raw-members.ts";
import { withoutCiphertexts } from "../json/format-json.ts";

/** A long answer of a model fits, and a page can still draw it several times a second. */
export const CHUNKS_MAX = 5_000;
export const CHARACTERS_MAX = 200_000;

export interface ShownChunk {
  readonly position: number;
  readonly source: string;
  readonly text: string;
  readonly isJson: boolean;
}

export class StreamTail {
  /** Of the last event that was applied. */
  position = 0;
  /** Whether something was left out. */
  isCut = false;
  #chunks: ShownChunk[] = [];
  #characters = 0;

  /** A copy, oldest first. */
  chunks(): readonly ShownChunk[] {
    return [...this.#chunks];
  }

  /** Skips what would not be kept of a stream that has reached this position. */
  catchUp(head: number): void {
    if (head - this.position <= CHUNKS_MAX) return;
    this.position = head - CHUNKS_MAX;
    this.isCut = true;
    // A skipped reset may void them.
    this.#keep([]);
  }

  /** @param json the event as it was sent, with exact numbers */
  apply(event: StreamChunk | StreamReset, json: string): void {
    const { position, source } = event;
    this.position = position;
    if (event.kind === "reset") {
      this.#keep(this.#chunks.filter((one) => one.source !== source || one.position < event.from));
      return;
    }
    const plain = chunkText(event.value);
    const whole = plain ?? withoutCiphertexts(rawMembers(json).get("value") ?? "null");
    const text = whole.slice(-CHARACTERS_MAX);
    this.isCut ||= text.length < whole.length;
    this.#chunks.push({ position, source, text, isJson: plain === undefined });
    this.#characters += text.length;
    while (this.#chunks.length > CHUNKS_MAX || this.#characters > CHARACTERS_MAX) {
      this.#characters -= this.#chunks.shift()?.text.length ?? 0;
      this.isCut = true;
    }
  }

  #keep(chunks: ShownChunk[]): void {
    this.#chunks = chunks;
    this.#characters = chunks.reduce((sum, { text }) => sum + text.length, 0);
  }
}

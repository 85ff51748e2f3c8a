/** All values of one stream of a chat: with pieces joined, resets applied, and unreadable chunks counted. */
import { joinPieces } from "../../../sdk/src/chat/protocol.ts";
import type { StreamChunk, StreamReset } from "../../../sdk/src/portable/stream-events.ts";
import { opaqueValuesIn } from "../../../sdk/src/values/opaque.ts";
import { type Fields, fieldsOf, textOf } from "./message-parts.ts";

export interface Logged<Value> {
  readonly values: readonly Value[];
  readonly malformedCount: number;
  /** Present if a chunk is encrypted. */
  readonly keyId: string | undefined;
}

/** @returns undefined for a malformed value */
export type ReadValue<Value> = (fields: Fields) => Value | undefined;

interface Item<Value> extends Pick<StreamChunk, "position" | "source"> {
  readonly value: Value | undefined;
}

export class ValueLog<Value> {
  /** Of the last event that was applied. */
  position = 0;
  #items: Item<Value>[] = [];
  #keyId: string | undefined;
  readonly #join = joinPieces<unknown>();
  readonly #read: ReadValue<Value>;

  constructor(read: ReadValue<Value>) {
    this.#read = read;
  }

  /** Never throws. */
  apply(event: StreamChunk | StreamReset): void {
    const { position, source } = event;
    this.position = position;
    if (event.kind === "reset") {
      this.#items = this.#items.filter((one) => one.source !== source || one.position < event.from);
      return;
    }
    try {
      const whole = this.#join(source, event.value);
      if (whole === undefined) return;
      const fields = fieldsOf(whole);
      const [opaque] = opaqueValuesIn(JSON.stringify({ $baton: textOf(fields.$baton) }));
      if (opaque !== undefined && opaque.keyId !== "") this.#keyId = opaque.keyId;
      else this.#items.push({ position, source, value: this.#read(fields) });
    } catch {
      // Pieces that are no JSON, or JSON that is nested too deeply.
      this.#items.push({ position, source, value: undefined });
    }
  }

  snapshot(): Logged<Value> {
    const values = this.#items.map(({ value }) => value).filter((value) => value !== undefined);
    return { values, malformedCount: this.#items.length - values.length, keyId: this.#keyId };
  }
}

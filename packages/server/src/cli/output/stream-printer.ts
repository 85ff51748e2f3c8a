/** Prints the chunks of a stream: text as it comes, anything else as a line of JSON. */
import type { StreamEvent } from "@baton/sdk";
import { chunkText } from "@baton/sdk/internal";

import { writeJsonLine, writeLine, writeText } from "./output.ts";
import { paint, printable } from "./terminal.ts";

type EventOf<Kind> = Extract<StreamEvent, { readonly kind: Kind }>;

/** The first half of a line end or of a surrogate pair. */
const INCOMPLETE_END = /[\r\ud800-\udbff]$/u;

export class StreamPrinter {
  /** Whether a reset has voided something that was printed. */
  hasVoidOutput = false;
  /** The last printed position of each source. */
  readonly #printed = new Map<string, number>();
  readonly #after: number;
  #source: string | undefined;
  #isLineOpen = false;
  #held = "";

  /** @param after an earlier read has printed the chunks up to this position */
  constructor(after: number) {
    this.#after = after;
  }

  async chunk({ source, position, value }: EventOf<"chunk">): Promise<void> {
    const text = chunkText(value);
    if (text === "") return;
    if (text === undefined || source !== this.#source) await this.endLine();
    this.#source = source;
    this.#printed.set(source, position);
    if (text === undefined) return writeJsonLine(value ?? null);
    const whole = this.#held + text;
    this.#held = INCOMPLETE_END.exec(whole)?.[0] ?? "";
    this.#isLineOpen = !whole.endsWith("\n");
    await writeText(whole.slice(0, whole.length - this.#held.length));
  }

  /** Output cannot be taken back, so a line in it says what is void. */
  async reset({ source, from }: EventOf<"reset">): Promise<void> {
    if ((this.#printed.get(source) ?? this.#after) < from) return;
    this.hasVoidOutput = true;
    await this.endLine();
    const line = `[reset: discard the output of the previous attempt of ${printable(source)}]`;
    await writeLine(paint("yellow", line));
  }

  async endLine(): Promise<void> {
    if (this.#isLineOpen) await writeLine(this.#held);
    this.#isLineOpen = false;
    this.#held = "";
  }
}

/** Writes the output of a container to the job's log, line by line. Its memory is bounded, whatever the container writes. */
import { StringDecoder } from "node:string_decoder";

import type { TaskContext } from "@baton/sdk";

import { resultTooLarge } from "./failures.ts";
import { RESULT_BYTES_MAX } from "./spec.ts";

/** At three bytes each they fit into a log message of 16 KiB. */
const LINE_CHARACTERS_MAX = 5_000;
/** The server keeps 10,000 lines of an attempt. This leaves room for the last ones, which explain a failure. */
const LINES_MAX = 9_000;
const CHARACTERS_MAX = 4_000_000;
const LAST_LINES = 100;
const SHOWN_LINES = 5;
const SHOWN_CHARACTERS = 500;

/** `output` is both streams, which Kubernetes does not tell apart. */
export type StreamName = "stdout" | "stderr" | "output";

interface Line {
  readonly stream: StreamName;
  readonly text: string;
}

export class ContainerOutput {
  readonly #ctx: TaskContext;
  readonly #unfinished = new Map<StreamName, { readonly decoder: StringDecoder; text: string }>();
  /** Present if stdout is the result. */
  readonly #stdout: Buffer | undefined;
  #stdoutBytes = 0;
  #last: Line[] = [];
  #lineCount = 0;
  #loggedCount = 0;
  #loggedCharacters = 0;

  constructor(ctx: TaskContext, { keepsStdout }: { readonly keepsStdout: boolean }) {
    this.#ctx = ctx;
    this.#stdout = keepsStdout ? Buffer.allocUnsafe(RESULT_BYTES_MAX) : undefined;
  }

  write(stream: StreamName, bytes: Buffer): void {
    this.#ctx.heartbeat();
    if (stream === "stdout" && this.#stdout !== undefined) {
      if (this.#stdoutBytes < RESULT_BYTES_MAX) bytes.copy(this.#stdout, this.#stdoutBytes);
      this.#stdoutBytes += bytes.length;
      return;
    }
    const rest = this.#unfinished.get(stream) ?? { decoder: new StringDecoder(), text: "" };
    this.#unfinished.set(stream, rest);
    const text = rest.text + rest.decoder.write(bytes);
    let start = 0;
    for (let newline = text.indexOf("\n"); ;) {
      if (newline >= 0 && newline - start <= LINE_CHARACTERS_MAX) {
        this.#add(stream, text.slice(start, newline));
        start = newline + 1;
        newline = text.indexOf("\n", start);
      } else if (text.length - start > LINE_CHARACTERS_MAX) {
        const end = cutIndex(text, start);
        this.#add(stream, text.slice(start, end));
        start = end;
      } else break;
    }
    rest.text = text.slice(start);
  }

  /** Logs a message of the worker. */
  warn(message: string): void {
    this.#ctx.log.warn(message);
  }

  /** Logs unfinished lines, and the last lines of an output that exceeded the limits. */
  flush(): void {
    for (const [stream, { decoder, text }] of this.#unfinished) {
      const line = text + decoder.end();
      if (line !== "") this.#add(stream, line);
    }
    this.#unfinished.clear();
    const unlogged = this.#lineCount - this.#loggedCount;
    if (unlogged === 0) return;
    const kept = Math.min(unlogged, LAST_LINES);
    if (unlogged > kept) this.warn(`${unlogged - kept} lines of output are omitted here.`);
    for (const { stream, text } of this.#last.slice(-kept)) this.#ctx.log.info(text, { stream });
    this.#loggedCount = this.#lineCount;
  }

  /** The end of the output, for an error message. */
  tail(): string {
    const lines = this.#last.slice(-SHOWN_LINES).map(({ text }) => text);
    return lines.join("\n").trim().slice(-SHOWN_CHARACTERS).toWellFormed();
  }

  /** @throws Fatal result_too_large */
  stdout(): Buffer {
    if (this.#stdoutBytes > RESULT_BYTES_MAX) throw resultTooLarge(RESULT_BYTES_MAX);
    return this.#stdout?.subarray(0, this.#stdoutBytes) ?? Buffer.alloc(0);
  }

  #add(stream: StreamName, text: string): void {
    this.#lineCount += 1;
    this.#last.push({ stream, text });
    if (this.#last.length === 2 * LAST_LINES) this.#last = this.#last.slice(LAST_LINES);
    if (this.#isFull()) return;
    this.#loggedCount += 1;
    this.#loggedCharacters += text.length;
    this.#ctx.log.info(text, { stream });
    if (this.#isFull())
      this.warn("The log is full. The last lines follow when the container ends.");
  }

  #isFull(): boolean {
    return this.#loggedCount >= LINES_MAX || this.#loggedCharacters >= CHARACTERS_MAX;
  }
}

/** Where to cut a long line: between words if possible, so that a secret stays whole for the redaction. */
function cutIndex(text: string, start: number): number {
  const piece = text.slice(start, start + LINE_CHARACTERS_MAX);
  const afterWord = Math.max(piece.lastIndexOf(" "), piece.lastIndexOf('"')) + 1;
  if (afterWord > LINE_CHARACTERS_MAX / 2) return start + afterWord;
  return start + (piece.isWellFormed() ? piece.length : piece.length - 1);
}

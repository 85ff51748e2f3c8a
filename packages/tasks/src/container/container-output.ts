/**
 * Writes the output of a container to the job's log, line by line. Once the log is full, output only passes through a fixed
 * buffer, so that its last lines can follow at the end.
 */
import type { TaskContext } from "@baton/sdk";

import { resultTooLarge } from "./failures.ts";
import { RESULT_BYTES_MAX } from "./spec.ts";

/** Fits into a log message of 16 KiB even if each byte is invalid UTF-8, which becomes three. */
const LINE_BYTES_MAX = 5_000;
/** The server keeps 10,000 lines of an attempt. This leaves room for the last ones, which explain a failure. */
const LINES_MAX = 9_000;
const LOGGED_BYTES_MAX = 2_000_000;
const LAST_LINES = 100;
const LAST_BYTES = 32 * 1024;
const SHOWN_LINES = 5;
const SHOWN_CHARACTERS = 500;

/** `output` is both streams, which Kubernetes does not tell apart. */
export type StreamName = "stdout" | "stderr" | "output";

/** What is not logged yet of a stream. */
interface Pending {
  readonly buffer: Buffer;
  length: number;
  omittedBytes: number;
}

export class ContainerOutput {
  readonly #ctx: TaskContext;
  readonly #pending = new Map<StreamName, Pending>();
  /** Present if stdout is the result. */
  readonly #stdout: Buffer | undefined;
  #stdoutBytes = 0;
  #shown: readonly string[] = [];
  #loggedLines = 0;
  #loggedBytes = 0;

  constructor(ctx: TaskContext, { keepsStdout }: { readonly keepsStdout: boolean }) {
    this.#ctx = ctx;
    this.#stdout = keepsStdout ? Buffer.allocUnsafe(RESULT_BYTES_MAX) : undefined;
  }

  /** Keeps no reference to `bytes`. */
  write(stream: StreamName, bytes: Buffer): void {
    this.#ctx.heartbeat();
    if (stream === "stdout" && this.#stdout !== undefined) {
      if (this.#stdoutBytes < RESULT_BYTES_MAX) bytes.copy(this.#stdout, this.#stdoutBytes);
      this.#stdoutBytes += bytes.length;
      return;
    }
    const pending = this.#pendingOf(stream);
    for (let offset = 0; offset < bytes.length;) {
      if (pending.length === pending.buffer.length) {
        pending.omittedBytes += LAST_BYTES;
        consume(pending, LAST_BYTES);
      }
      const copied = bytes.copy(pending.buffer, pending.length, offset);
      pending.length += copied;
      offset += copied;
      if (!this.#isFull()) this.#logWholeLines(stream, pending);
    }
  }

  /** Logs a message of the worker. */
  warn(message: string): void {
    this.#ctx.log.warn(message);
  }

  /** Logs unfinished lines, and the last lines of an output that filled the log. */
  flush(): void {
    for (const [stream, { buffer, length, omittedBytes }] of this.#pending) {
      const lines = [...linesOf(buffer.subarray(0, length), { isEnd: true })];
      // After a gap, the first line may begin inside a character or a secret.
      const omitted = lines.splice(0, Math.max(lines.length - LAST_LINES, Math.sign(omittedBytes)));
      const bytes = omitted.reduce((sum, line) => sum + line.length, omittedBytes);
      if (bytes > 0) this.warn(`${bytes} bytes of ${stream} are omitted here.`);
      for (const line of lines) this.#log(stream, line);
    }
    this.#pending.clear();
  }

  /** The end of the output, for an error message. */
  tail(): string {
    return this.#shown.join("\n").trim().slice(-SHOWN_CHARACTERS).toWellFormed();
  }

  /** @throws Fatal result_too_large */
  stdout(): Buffer {
    if (this.#stdoutBytes > RESULT_BYTES_MAX) throw resultTooLarge(RESULT_BYTES_MAX);
    return this.#stdout?.subarray(0, this.#stdoutBytes) ?? Buffer.alloc(0);
  }

  #pendingOf(stream: StreamName): Pending {
    const known = this.#pending.get(stream);
    if (known !== undefined) return known;
    const pending = { buffer: Buffer.allocUnsafe(2 * LAST_BYTES), length: 0, omittedBytes: 0 };
    this.#pending.set(stream, pending);
    return pending;
  }

  #logWholeLines(stream: StreamName, pending: Pending): void {
    const before = this.#loggedBytes;
    for (const line of linesOf(pending.buffer.subarray(0, pending.length), { isEnd: false })) {
      this.#log(stream, line);
      if (!this.#isFull()) continue;
      this.warn("The log is full. The last lines follow when the container ends.");
      break;
    }
    consume(pending, this.#loggedBytes - before);
  }

  #log(stream: StreamName, line: Buffer): void {
    const text = line.toString().replace(/\n$/, "");
    this.#loggedLines += 1;
    this.#loggedBytes += line.length;
    this.#shown = [...this.#shown.slice(1 - SHOWN_LINES), text];
    this.#ctx.log.info(text, { stream });
  }

  #isFull(): boolean {
    return this.#loggedLines >= LINES_MAX || this.#loggedBytes >= LOGGED_BYTES_MAX;
  }
}

function consume(pending: Pending, count: number): void {
  pending.buffer.copyWithin(0, count, pending.length);
  pending.length -= count;
}

/** Lines with their newline. Long ones come in parts. */
function* linesOf(bytes: Buffer, { isEnd }: { readonly isEnd: boolean }): Generator<Buffer> {
  for (let start = 0; start < bytes.length;) {
    const next = bytes.subarray(start, start + LINE_BYTES_MAX + 1);
    let length = next.indexOf("\n") + 1;
    if (length === 0 && next.length > LINE_BYTES_MAX) length = cutIndex(next);
    if (length === 0 && !isEnd) return;
    length ||= next.length;
    yield next.subarray(0, length);
    start += length;
  }
}

/** Between words if possible, so that a secret stays whole for the redaction; else between characters. */
function cutIndex(line: Buffer): number {
  const last = LINE_BYTES_MAX - 1;
  const afterWord = Math.max(line.lastIndexOf(" ", last), line.lastIndexOf('"', last)) + 1;
  if (afterWord > LINE_BYTES_MAX / 2) return afterWord;
  // UTF-8 has up to three continuation bytes, 10xxxxxx.
  const back = [0, 1, 2, 3].find((count) => line.readUInt8(LINE_BYTES_MAX - count) >> 6 !== 0b10);
  return LINE_BYTES_MAX - (back ?? 0);
}

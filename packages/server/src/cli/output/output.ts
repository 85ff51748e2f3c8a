/** Standard output: results only. Everything about how it went belongs on standard error. */
import { once } from "node:events";

import { EXIT } from "../exit-codes.ts";
import { forTerminal, printableJson, withCommandName } from "./terminal.ts";

/** Writes one human-readable line, and waits while the reader is slow. */
export async function writeLine(line: string): Promise<void> {
  await writeRawLine(forTerminal(line));
}

/** The same for a line that moves the cursor, or is JSON. The caller must make it printable. */
export async function writeRawLine(line: string): Promise<void> {
  await write(`${line}\n`);
}

/** Like {@link writeLine}, without a line end. */
export async function writeText(text: string): Promise<void> {
  await write(forTerminal(text));
}

/** A failed write does not throw: {@link onOutputError} deals with it. */
async function write(text: string): Promise<void> {
  if (!process.stdout.write(text)) await once(process.stdout, "drain").catch(() => undefined);
}

/** One document: indented for people, on one line for programs. */
export async function writeJson(value: unknown): Promise<void> {
  const indent = process.stdout.isTTY ? 2 : undefined;
  await writeRawLine(printableJson(JSON.stringify(value, undefined, indent)));
}

/** One of a stream of documents, a line each. */
export async function writeJsonLine(value: unknown): Promise<void> {
  await writeRawLine(printableJson(JSON.stringify(value)));
}

/** Like {@link writeJson}, for views of the SDK: absent values are null, as in the REST API. */
export async function writeView(view: object): Promise<void> {
  await writeRawLine(
    printableJson(JSON.stringify(view, absentAsNull, process.stdout.isTTY ? 2 : undefined)),
  );
}

/** Like {@link writeJsonLine}, for views of the SDK. */
export async function writeViewLine(view: object): Promise<void> {
  await writeRawLine(printableJson(JSON.stringify(view, absentAsNull)));
}

/** An absent payload is omitted, because null is a valid payload. */
const PAYLOADS: ReadonlySet<string> = new Set([
  "input",
  "result",
  "progress",
  "checkpoint",
  "fields",
]);

function absentAsNull(name: string, value: unknown): unknown {
  return value === undefined && !PAYLOADS.has(name) ? null : value;
}

/** A remark for people, on standard error. */
export function note(text: string): void {
  process.stderr.write(`${forTerminal(withCommandName(text))}\n`);
}

/** Replaces the terminal's last line, on standard error. */
export function redrawNote(text: string): void {
  process.stderr.write(`\r\u001b[K${forTerminal(text)}`);
}

let endsWithReader = false;

/**
 * Makes a failed write a failure of the command, unless the reader has only closed its pipe. The command then goes on without output,
 * because `baton submit --file … | head -1` would otherwise stop halfway and exit with 0.
 */
export function watchOutput(): void {
  endsWithReader = false;
  process.stdout.on("error", onOutputError);
  process.stderr.on("error", () => undefined);
}

/** For a command that only reads and prints, perhaps for ever: it ends quietly when its pipe is closed, as in `baton list --all | head`. */
export function endWithReader(): void {
  endsWithReader = true;
}

/** For a server or a worker, which goes on after any failed write, such as to a terminal that was closed. */
export function outliveReader(): void {
  process.stdout.off("error", onOutputError).on("error", () => undefined);
}

/** How pipes and sockets report a closed reader. `EOF` is that of Windows. */
const READER_GONE: ReadonlySet<unknown> = new Set(["EPIPE", "EOF", "ECONNRESET", "ENOTCONN"]);

function onOutputError(error: NodeJS.ErrnoException): void {
  if (!READER_GONE.has(error.code)) {
    note(`error: Cannot write the output, so it is incomplete: ${error.message}`);
    process.exit(EXIT.failed);
  }
  if (endsWithReader) process.exit();
}

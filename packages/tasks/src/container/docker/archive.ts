/** Files go in and out as tar archives. A bind mount would not work for a worker that runs in a container itself. */
import { pipeline, Readable } from "node:stream";
import { buffer } from "node:stream/consumers";

import { extract, pack } from "tar-stream";

import { INPUT_FILE, RESULT_BYTES_MAX, RESULT_FILE, type ContainerSpec } from "../spec.ts";

/** The input file, and an empty result file that any user can write. Undefined if the job has neither. */
export async function startArchive(spec: ContainerSpec): Promise<Buffer | undefined> {
  const { inputText, resultFrom } = spec;
  if (inputText === undefined && resultFrom !== "file") return undefined;
  const archive = pack();
  if (inputText !== undefined) archive.entry({ name: INPUT_FILE.slice(1), mode: 0o444 }, inputText);
  if (resultFrom === "file") archive.entry({ name: RESULT_FILE.slice(1), mode: 0o666 }, "");
  archive.finalize();
  return buffer(Readable.from(archive));
}

/** The first entry; empty unless it is a regular file. */
export async function resultOf(archive: NodeJS.ReadableStream): Promise<Buffer | "too_large"> {
  const entries = extract();
  // Errors reach the loop, and leaving the loop closes the connection.
  pipeline(archive, entries, () => {});
  for await (const entry of entries) {
    if (entry.header.type !== "file") break;
    if (entry.header.size > RESULT_BYTES_MAX) return "too_large";
    // The bytes are awaited before the return, because leaving the loop destroys the entry.
    const bytes = await buffer(Readable.from(entry));
    return bytes;
  }
  return Buffer.alloc(0);
}

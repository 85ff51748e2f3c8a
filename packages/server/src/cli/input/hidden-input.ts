/** Something that must not be seen on a terminal, nor in the list of processes. */
import { createInterface } from "node:readline/promises";
import { text } from "node:stream/consumers";

/** Reads it from a pipe as it is, or one line from the terminal without showing it. @param label what is asked for */
export async function readHidden(label: string): Promise<string> {
  if (!process.stdin.isTTY) return text(process.stdin);
  process.stderr.write(`${label} (not shown): `);
  // Without an output, nothing is echoed.
  const lines = createInterface({ input: process.stdin, terminal: true });
  try {
    return await lines.question("");
  } finally {
    lines.close();
    process.stderr.write("\n");
  }
}

import { Readable } from "node:stream";
import { mock } from "node:test";
import { pathToFileURL } from "node:url";

import { commandOf } from "../revisions.ts";

export interface CommandResult {
  readonly stdout: string;
  readonly stderr: string;
  readonly exitCode: number;
}

let runCount = 0;

/** Runs a tree's `baton` command in this process, one at a time: a hundred processes would take a minute. */
export async function runCommand(
  root: string,
  args: readonly string[],
  input = "",
): Promise<CommandResult> {
  const command = commandOf(root);
  const output = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const) {
    // Each run adds a listener.
    process[name].setMaxListeners(0);
    const write = process[name].write.bind(process[name]);
    mock.method(process[name], "write", (text: string | Uint8Array) => {
      // The test runner's own reports.
      if (typeof text !== "string") return write(text);
      output[name] += text;
      return true;
    });
  }
  mock.getter(process, "stdin", () => Readable.from([Buffer.from(input)]));
  mock.property(process, "argv", [process.execPath, command, ...args]);
  try {
    runCount += 1;
    await import(`${pathToFileURL(command).href}?run=${runCount}`);
    return { ...output, exitCode: Number(process.exitCode ?? 0) };
  } finally {
    mock.reset();
    process.exitCode = undefined;
  }
}

/** Warnings of a command, on standard error: each text once. */
import type { WorkerLogger } from "@baton/sdk";

import { note } from "./output.ts";
import { paint, printable } from "./terminal.ts";

const told = new Set<string>();

/** Begins a command, which tells each warning again. */
export function forgetWarnings(): void {
  told.clear();
}

/** Tells a person what may be wrong. */
export function warn(message: string): void {
  if (told.has(message)) return;
  told.add(message);
  const head = paint("yellow", "warning:", process.stderr);
  note(`${head} ${printable(message)}`);
}

/** For the client of a command. */
export const warningLogger: WorkerLogger = {
  debug: () => undefined,
  info: () => undefined,
  warn,
  error: warn,
};

/** The output of a detached child. On Windows it has no console, and what it wrote to its parent's would be lost. */
import { Socket } from "node:net";
import type { Readable, Writable } from "node:stream";
import { isatty } from "node:tty";

import { PLATFORM } from "@baton/sdk/internal";

/** For `stdio`. Pass the child's stream to {@link relayOutput}. */
export function outputTo(descriptor: number): number | "pipe" {
  return PLATFORM.sharesTerminal || !isatty(descriptor) ? descriptor : "pipe";
}

/** Copies a child's piped output to `to`. The pipe does not keep this process alive. */
export function relayOutput(from: Readable | null, to: Writable): void {
  if (from instanceof Socket) from.unref().on("data", (chunk) => to.write(chunk));
}

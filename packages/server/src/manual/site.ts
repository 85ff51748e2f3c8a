/** The built site. Packages bring it along; a clone builds it for its first reader, so that no start waits for it. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { AS_TREE, signalTree } from "@baton/sdk/internal";
import { z } from "zod";

import { CLONE } from "./pages.ts";

const MANIFEST = z.object({
  /** Of all that it was built from. */
  digest: z.string(),
  /** Where each is in its block, after decompression. */
  files: z.array(z.object({ name: z.string(), block: z.string(), start: z.int(), end: z.int() })),
  /** SHA-256 of the inline scripts, in Base64. */
  scriptHashes: z.array(z.string()),
});

export type SiteManifest = z.infer<typeof MANIFEST>;

export interface Site {
  readonly directory: string;
  /** Brings the directory up to date. Absent: it is. */
  readonly build: ((signal: AbortSignal) => Promise<void>) | undefined;
}

export const OWN_SITE: Site = {
  directory: join(import.meta.dirname, "../../site"),
  build: CLONE === undefined ? undefined : buildInClone,
};

/** @returns undefined if no site is there */
export function readManifest(directory: string): SiteManifest | undefined {
  try {
    return MANIFEST.parse(JSON.parse(readFileSync(join(directory, "manifest"), "utf8")));
  } catch {
    return undefined;
  }
}

async function buildInClone(signal: AbortSignal): Promise<void> {
  const child = spawn(process.execPath, ["--conditions=source", "scripts/build.ts", "site"], {
    cwd: CLONE,
    // The server's keys are no business of npm and the tools.
    env: Object.fromEntries(
      Object.entries(process.env).filter(([name]) => !/^(BATON_|DATABASE_URL$)/.test(name)),
    ),
    stdio: ["ignore", "ignore", "pipe"],
    // A process group, so that its tools end with it.
    ...AS_TREE,
  });
  const stop = (): void => signalTree(child, "SIGTERM");
  signal.addEventListener("abort", stop);
  child.once("exit", () => signal.removeEventListener("abort", stop));
  const [output] = await Promise.all([text(child.stderr), once(child, "close")]);
  if (child.exitCode !== 0) throw new Error(output);
}

import { readFile, symlink } from "node:fs/promises";
import path from "node:path";

import { ignoringCodes } from "../error-code.ts";
import { exists } from "./socket-directory.ts";

/** Makes the links between shared libraries that the package's install script would make. */
export async function linkLibraries(native: string): Promise<void> {
  const text = await readFile(path.join(native, "pg-symlinks.json"), "utf8").catch(() => "[]");
  for (const { source, target } of parseLinks(text)) {
    // Both names begin with "native/".
    const link = path.resolve(native, "..", target);
    if (await exists(link)) continue;
    // Another process may make the same links at the same time.
    await symlink(path.relative(path.dirname(target), source), link).catch(ignoringCodes("EEXIST"));
  }
}

function parseLinks(text: string): readonly { readonly source: string; readonly target: string }[] {
  const links: unknown = JSON.parse(text);
  if (!Array.isArray(links)) return [];
  return links.flatMap((link: unknown) =>
    typeof link === "object" &&
    link !== null &&
    "source" in link &&
    "target" in link &&
    typeof link.source === "string" &&
    typeof link.target === "string"
      ? [{ source: link.source, target: link.target }]
      : [],
  );
}

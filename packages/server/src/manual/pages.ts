/** The manual of this version, as Markdown. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

/** Markdown by its path below the manual, such as `adr/0017-python-sdk.md`. */
export type Pages = ReadonlyMap<string, string>;

/** The repository, if this runs from its sources. */
export const CLONE: string | undefined = import.meta.filename.endsWith(".ts")
  ? join(import.meta.dirname, "../../../..")
  : undefined;

/** An installation has it in the SDK, whose version is the server's. */
export function manualDirectory(): string {
  if (CLONE !== undefined) return join(CLONE, "docs");
  return fileURLToPath(new URL("docs", import.meta.resolve("@baton/sdk")));
}

/** Without the skill, which repeats other pages. */
export function readPages(): Pages {
  const cwd = manualDirectory();
  const paths = globSync("**/*.md", { cwd }).map((path) => path.replaceAll("\\", "/"));
  return new Map(
    paths
      .filter((path) => !path.startsWith("skills/"))
      .sort()
      .map((path) => [path, readFileSync(join(cwd, path), "utf8")] as const),
  );
}

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import type { TestContext } from "node:test";

/** A directory with these files, removed after the test. */
export function aDirectory(
  t: Pick<TestContext, "after">,
  files: Readonly<Record<string, string | Buffer>> = {},
): string {
  const directory = mkdtempSync(path.join(tmpdir(), "baton-files-"));
  t.after(() => rmSync(directory, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(directory, name)), { recursive: true });
    writeFileSync(path.join(directory, name), text);
  }
  return directory;
}

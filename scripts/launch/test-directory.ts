import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, before } from "node:test";

let scratch: string;
before(() => {
  scratch = mkdtempSync(join(tmpdir(), "baton-launch-"));
});
after(() => rmSync(scratch, { recursive: true, force: true }));

let count = 0;
/** A directory with the given files; objects are written as JSON. */
export function aDirectory(files: Readonly<Record<string, string | object>>): string {
  const root = join(scratch, String((count += 1)));
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(
      join(root, path),
      typeof content === "string" ? content : JSON.stringify(content),
    );
  }
  return root;
}

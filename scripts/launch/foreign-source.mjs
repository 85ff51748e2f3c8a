// @ts-check
/** A clone runs its own packages by the export condition `source`. A library with that condition would then not load. */
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** A dependency of the AI SDK. */
const MANIFEST = "node_modules/eventsource-parser/package.json";

/** @param {string} root */
export function removeForeignSource(root) {
  const path = join(root, MANIFEST);
  const text = existsSync(path) ? readFileSync(path, "utf8") : "";
  if (!text.includes('"source":')) return;
  const manifest = JSON.stringify(
    JSON.parse(text),
    (name, value) => (name === "source" ? undefined : value),
    2,
  );
  // Another command may be reading it.
  writeFileSync(`${path}.${process.pid}`, manifest);
  renameSync(`${path}.${process.pid}`, path);
}

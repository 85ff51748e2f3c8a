// @ts-check
/** A clone runs its own packages by the export condition `source`. A library with that condition would then not load. */
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** Dependencies of the AI SDK and of the MCP client. */
const LIBRARIES = /\/eventsource(?:-parser)?$/;

/** @param {string} root */
export function removeForeignSource(root) {
  // Libraries that ask for different versions each have their own copy.
  const { packages } = JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8"));
  for (const path of Object.keys(packages).filter((one) => LIBRARIES.test(one)))
    removeFrom(join(root, path, "package.json"));
}

/** @param {string} path of a manifest */
function removeFrom(path) {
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

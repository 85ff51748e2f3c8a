import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { findPackageJSON } from "node:module";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";

const LINK_MS_MAX = 60_000;

/**
 * Whether Node can load a TypeScript file and its static imports as an ES module, by stripping types. None of its code runs.
 * A child process finds out, because Node remembers failed imports.
 */
export async function isNativeModule(file: string): Promise<boolean> {
  const url = pathToFileURL(file);
  // Node links all imports before it evaluates the first.
  const program = `import "data:text/javascript,process.exit()"; import ${JSON.stringify(url)};`;
  const conditions = process.execArgv.filter((argument) => argument.startsWith("--conditions="));
  try {
    if (!(await isEsModule(url))) return false;
    const args = [...conditions, "--input-type=module", "--eval", program];
    await promisify(execFile)(process.execPath, args, { timeout: LINK_MS_MAX });
    return true;
  } catch {
    // The import itself reports what is wrong with the file.
    return false;
  }
}

/** Linking proves nothing about CommonJS, which is parsed only when it runs. */
async function isEsModule(url: URL): Promise<boolean> {
  if (!url.pathname.endsWith(".ts")) return url.pathname.endsWith(".mts");
  const manifest = findPackageJSON(url);
  const { type }: { readonly type?: unknown } =
    manifest?.endsWith("package.json") === true ? JSON.parse(await readFile(manifest, "utf8")) : {};
  if (type !== undefined) return type === "module";
  return /^\s*export\b/m.test(await readFile(url, "utf8"));
}

import { existsSync, readFileSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";

import { z } from "zod";

import { reasonOf } from "../../base/error-reason.ts";
import { CliError } from "../../base/shell/cli-error.ts";

/** What decides the form of the starter files. */
export interface Project {
  readonly extension: "ts" | "mts" | "js" | "mjs";
  readonly isModule: boolean;
  readonly hasManifest: boolean;
  readonly hasPython: boolean;
  readonly sourceFolder: string;
  readonly hasSdk: boolean;
  readonly hasZod: boolean;
  readonly hasOtherTestRunner: boolean;
}

const VERSIONS = z.record(z.string(), z.string()).catch({});
const MANIFEST = z
  .object({ type: z.string(), dependencies: VERSIONS, devDependencies: VERSIONS })
  .partial();
const PYTHON_FILES = ["pyproject.toml", "requirements.txt", "setup.py", "Pipfile", "manage.py"];
const STRING_OR_COMMENT = /("(?:[^"\\]|\\.)*")|\/\/.*|\/\*[^]*?\*\//g;
/** A folder below the project, whose name needs no quotes in a command. */
const ROOT_DIR = /"rootDir"\s*:\s*"(?:\.\/)?(\w[\w/-]*)"/;

/** Reads the working directory. @throws CliError invalid_file for a broken package.json, beside which Node runs nothing */
export function readProject(): Project {
  const manifest = existsSync("package.json") ? readManifest() : undefined;
  const versions: Record<string, string> = {
    ...manifest?.devDependencies,
    ...manifest?.dependencies,
  };
  const language = existsSync("tsconfig.json") || "typescript" in versions ? "ts" : "js";
  // Not every loader can read the "type" of a package.json with a byte order mark.
  const isTypeUnknown = manifest === undefined || manifest.hasByteOrderMark;
  const tsconfig = readTsconfig();
  const root = ROOT_DIR.exec(tsconfig)?.[1] ?? "src";
  // With this default of `tsc --init`, a CommonJS file cannot use `import`.
  const isVerbatim = /"verbatimModuleSyntax"\s*:\s*true/.test(tsconfig);
  const needsSuffix = isTypeUnknown || (isVerbatim && manifest.type !== "module");
  return {
    extension: needsSuffix ? `m${language}` : language,
    isModule: needsSuffix || manifest.type === "module",
    hasManifest: manifest !== undefined,
    hasPython: PYTHON_FILES.some((file) => existsSync(file)),
    sourceFolder: statSync(root, { throwIfNoEntry: false })?.isDirectory() === true ? root : ".",
    hasSdk: isInstalled("@baton/sdk"),
    // Most releases of Zod 3 do not implement Standard Schema.
    hasZod: /^[~^]?4\b/.test(versions["zod"] ?? "") && isInstalled("zod"),
    hasOtherTestRunner: "jest" in versions || "vitest" in versions,
  };
}

function readManifest() {
  try {
    const text = readFileSync("package.json", "utf8");
    const hasByteOrderMark = text.startsWith("\uFEFF");
    const parsed = MANIFEST.safeParse(JSON.parse(hasByteOrderMark ? text.slice(1) : text));
    if (!parsed.success) throw new Error('expected an object, whose "type" is a string');
    return { ...parsed.data, hasByteOrderMark };
  } catch (cause) {
    const message = `Cannot read package.json: ${reasonOf(cause)}. Fix it, then run baton init again.`;
    throw new CliError("invalid_file", message, { path: "package.json" }, { cause });
  }
}

/** Its text without comments. `extends` is not followed. */
function readTsconfig(): string {
  try {
    return readFileSync("tsconfig.json", "utf8").replaceAll(STRING_OR_COMMENT, "$1");
  } catch {
    return "";
  }
}

function isInstalled(name: string): boolean {
  const folders = createRequire(path.resolve("package.json")).resolve.paths(name) ?? [];
  return folders.some((folder) => existsSync(path.join(folder, name)));
}

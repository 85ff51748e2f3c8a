import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";

import type { TsConfigJson } from "get-tsconfig";

const LINK_MS_MAX = 60_000;

/**
 * Links the file in its argument, and prints a line for each ES module in TypeScript: whether its format is declared or detected,
 * and its URL. Node links all imports before it evaluates the first, which here is the exit.
 */
const PROBE = `
  import { writeSync } from "node:fs";
  import { registerHooks } from "node:module";
  registerHooks({
    load(url, context, nextLoad) {
      const origin = context.format === "module-typescript" ? "declared" : "detected";
      const loaded = nextLoad(url, context);
      if (loaded.format === "module-typescript") writeSync(1, origin + " " + url + "\\n");
      return loaded;
    },
  });
  const entry = 'import "data:text/javascript,process.exit()"; import ' + JSON.stringify(process.argv[1]);
  await import("data:text/javascript," + encodeURIComponent(entry));`;

const COMMONJS_GLOBAL = /\b(__dirname|__filename)\b|\brequire[(.]/;
const CLASS = /\bclass\b[^\n;]*\{/;
const TARGET_BEFORE_FIELDS = /^es([356]|201\d|202[01])$/i;

/**
 * Whether Node, by stripping types, runs a file and its static imports as ES modules that behave like the compiler's output.
 * None of their code runs. A child process links them, because Node remembers failed imports.
 *
 * @param file a real path
 */
export async function isNativeModule(
  file: string,
  { target = "esnext", useDefineForClassFields }: TsConfigJson.CompilerOptions = {},
): Promise<boolean> {
  const definesFields = useDefineForClassFields ?? !TARGET_BEFORE_FIELDS.test(target);
  const url = pathToFileURL(file).href;
  const modules = await linkedModules(url);
  // Linking proves nothing about CommonJS, which resolves its imports only when it runs.
  if (!modules.has(url)) return false;
  for (const [own, isDetected] of modules) {
    const source = await readFile(new URL(own), "utf8");
    if (!definesFields && CLASS.test(source)) return false;
    if (isDetected && COMMONJS_GLOBAL.test(source) && !source.includes("import.meta")) return false;
  }
  return true;
}

/** By URL: whether Node detected the format from the syntax. Empty when linking fails; the import itself reports why. */
async function linkedModules(url: string): Promise<ReadonlyMap<string, boolean>> {
  const conditions = process.execArgv.filter((argument) => argument.startsWith("--conditions="));
  const args = [...conditions, "--input-type=module", "--eval", PROBE, url];
  const { stdout } = await promisify(execFile)(process.execPath, args, {
    timeout: LINK_MS_MAX,
  }).catch(() => ({ stdout: "" }));
  const lines = stdout.matchAll(/^(declared|detected) (.+)$/gm);
  return new Map(lines.map(([, origin, own = ""]) => [own, origin === "detected"]));
}

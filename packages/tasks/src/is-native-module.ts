import { execFile } from "node:child_process";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";

const LINK_MS_MAX = 60_000;

/**
 * Exits with 0 when the file in its argument is an ES module that links. Node links all imports before it evaluates the first,
 * which here is the exit. Linking proves nothing about CommonJS, which is parsed only when it runs.
 */
const PROBE = `
  import { registerHooks } from "node:module";
  const hooks = registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      if (!url.startsWith("file:")) return loaded;
      if (!loaded.format.startsWith("module")) process.exit(1);
      hooks.deregister();
      return loaded;
    },
  });
  const entry = 'import "data:text/javascript,process.exit()"; import ' + JSON.stringify(process.argv[1]);
  await import("data:text/javascript," + encodeURIComponent(entry));`;

/**
 * Whether Node can load a TypeScript file and its static imports as an ES module, by stripping types. None of its code runs.
 * A child process finds out, because Node remembers failed imports.
 */
export async function isNativeModule(file: string): Promise<boolean> {
  const conditions = process.execArgv.filter((argument) => argument.startsWith("--conditions="));
  const args = [...conditions, "--input-type=module", "--eval", PROBE, pathToFileURL(file).href];
  try {
    await promisify(execFile)(process.execPath, args, { timeout: LINK_MS_MAX });
    return true;
  } catch {
    // The import itself reports what is wrong with the file.
    return false;
  }
}

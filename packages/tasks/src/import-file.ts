/**
 * Imports TypeScript through tsx, with the tsconfig.json nearest to the file. The hooks stay registered, because handlers may
 * import more later. They are global, so that modules are shared with the rest of the process; one tsconfig.json applies at a time.
 *
 * What Node can run alone is left to Node: tsx changes the text of functions, and takes a package without "type" for CommonJS.
 */
import { dirname } from "node:path";
import { pathToFileURL } from "node:url";

import { isNativeModule } from "./is-native-module.ts";

export const TYPESCRIPT = /\.([cm]?ts|tsx)$/;

let hooks: { readonly tsconfig: string | false; remove(): Promise<void> } | undefined;

/** JavaScript is left to Node, and tsx is not loaded for it. @param file absolute */
export async function importFile(file: string): Promise<unknown> {
  const url = pathToFileURL(file).href;
  if (!TYPESCRIPT.test(file)) return importWithoutHooks(url);
  const isNative = await isNativeModule(file);
  const { getTsconfig } = await import("get-tsconfig");
  let tsconfig: string | false;
  try {
    tsconfig = getTsconfig(dirname(file))?.path ?? false;
  } catch (cause) {
    // In production, the package that it extends is often not installed.
    if (isNative) return importWithoutHooks(url);
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new TsconfigUnreadable(reason, { cause });
  }
  if (hooks?.tsconfig !== tsconfig) {
    await removeHooks();
    await addHooks(tsconfig);
  }
  return isNative ? importWithoutHooks(url) : import(url);
}

class TsconfigUnreadable extends Error {
  override readonly name = "TsconfigUnreadable";
}

async function importWithoutHooks(url: string): Promise<unknown> {
  const previous = hooks;
  await removeHooks();
  try {
    return await import(url);
  } finally {
    if (previous !== undefined) await addHooks(previous.tsconfig);
  }
}

async function addHooks(tsconfig: string | false): Promise<void> {
  const { register: registerRequire } = await import("tsx/cjs/api");
  const { register: registerImport } = await import("tsx/esm/api");
  if (hooks !== undefined) return;
  // The hook for `require` has no option for it.
  const { TSX_TSCONFIG_PATH } = process.env;
  if (tsconfig !== false) process.env["TSX_TSCONFIG_PATH"] = tsconfig;
  const removeRequire = registerRequire();
  if (TSX_TSCONFIG_PATH === undefined) delete process.env["TSX_TSCONFIG_PATH"];
  else process.env["TSX_TSCONFIG_PATH"] = TSX_TSCONFIG_PATH;
  const removeImport = registerImport({ tsconfig });
  const remove = (): Promise<void> => {
    removeRequire();
    return removeImport();
  };
  hooks = { tsconfig, remove };
}

async function removeHooks(): Promise<void> {
  const previous = hooks;
  hooks = undefined;
  await previous?.remove();
}

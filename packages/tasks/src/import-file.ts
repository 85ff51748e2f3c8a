/**
 * Imports TypeScript through tsx, with the file's tsconfig.json. The hooks stay registered, because handlers may import more
 * later. They are global, so that modules are shared with the rest of the process; one tsconfig.json applies at a time.
 *
 * What Node can run alone is left to Node: tsx changes the text of functions, and takes a package without "type" for CommonJS.
 */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { realpath } from "node:fs/promises";
import { pathToFileURL } from "node:url";

import type { TsConfigResult } from "get-tsconfig";

import { isNativeModule } from "./is-native-module.ts";
import { refuseLeftOut } from "./require-library.ts";

export const TYPESCRIPT = /\.([cm]?ts|tsx)$/;

let hooks: { readonly tsconfig: string | false; remove(): Promise<void> } | undefined;

/** JavaScript is left to Node, and tsx is not loaded for it. @param path absolute */
export async function importFile(path: string): Promise<unknown> {
  const file = await realpath(path);
  const url = pathToFileURL(file).href;
  if (!TYPESCRIPT.test(file)) return importWithoutHooks(url);
  refuseLeftOut("TypeScript", "tsx");
  const { findTsconfig } = await import("./find-tsconfig.ts");
  let found: TsConfigResult | undefined;
  try {
    found = findTsconfig(file);
  } catch (cause) {
    // In production, the package that it extends is often not installed.
    if (await isNativeModule(file)) return importWithoutHooks(url);
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new TsconfigUnreadable(reason, { cause });
  }
  const tsconfig = found?.path ?? false;
  if (await isNativeModule(file, found?.config.compilerOptions))
    return importNatively(url, tsconfig);
  if (hooks?.tsconfig !== tsconfig) {
    await removeHooks();
    (await hookAdder(tsconfig))();
  }
  return import(url);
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
    if (previous !== undefined) (await hookAdder(previous.tsconfig))();
  }
}

/** Links a file and its static imports without the hooks, and adds them before any of it runs, for its dynamic imports. */
async function importNatively(url: string, tsconfig: string | false): Promise<unknown> {
  await removeHooks();
  // Node links all imports before it evaluates the first.
  const linked = `baton:linked:${randomUUID()}`;
  const first = moduleUrl(`process.emit(${JSON.stringify(linked)})`);
  const addHooks = await hookAdder(tsconfig);
  process.once(linked, addHooks);
  try {
    const entry: unknown = await import(
      moduleUrl(`import ${JSON.stringify(first)}; export * as file from ${JSON.stringify(url)};`)
    );
    assert(typeof entry === "object" && entry !== null && "file" in entry);
    return entry.file;
  } finally {
    process.off(linked, addHooks);
    addHooks();
  }
}

function moduleUrl(source: string): string {
  return `data:text/javascript,${encodeURIComponent(source)}`;
}

/** @returns adds the hooks synchronously, unless some are registered */
async function hookAdder(tsconfig: string | false): Promise<() => void> {
  const { register: registerRequire } = await import("tsx/cjs/api");
  const { register: registerImport } = await import("tsx/esm/api");
  return () => {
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
  };
}

async function removeHooks(): Promise<void> {
  const previous = hooks;
  hooks = undefined;
  await previous?.remove();
}

import { globSync } from "node:fs";
import { registerHooks } from "node:module";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { stampOf } from "./stamp.ts";

/** Each is listed ten times a second. */
const FOLDERS_MAX = 500;

export interface Source {
  /** A `folder` is a place where a missing module may appear. */
  readonly kind: "file" | "folder";
  readonly path: string;
  /** Taken before the file is read, so that an edit during the load counts as a change. */
  readonly stamp: string;
}

/** Reports, once each, what this process imports or requires from now on, outside of `node_modules`. */
export function traceImports(report: (source: Source) => void): void {
  const seen = new Set<string>();
  const add = (kind: Source["kind"], place: string) => {
    if (seen.has(kind + place) || place.split(path.sep).includes("node_modules")) return;
    seen.add(kind + place);
    report({ kind, path: place, stamp: stampOf(place) });
  };
  const addWithFolder = (kind: Source["kind"], url: URL | null) => {
    if (url?.protocol !== "file:") return;
    add(kind, fileURLToPath(url));
    add("folder", path.dirname(fileURLToPath(url)));
  };
  registerHooks({
    resolve(specifier, context, nextResolve) {
      try {
        const resolved = nextResolve(specifier, context);
        addWithFolder("file", URL.parse(resolved.url));
        return resolved;
      } catch (error) {
        addWithFolder("folder", URL.parse(specifier, context.parentURL));
        throw error;
      }
    },
  });
}

/** The working directory and the folders below it, nearest first. An alias can name a missing module in any of them. */
export function projectFolders(): readonly Source[] {
  const folders = [process.cwd()];
  for (const cwd of folders) {
    const below = globSync("*", { cwd, withFileTypes: true })
      .filter((entry) => entry.isDirectory() && entry.name !== "node_modules")
      .slice(0, FOLDERS_MAX - folders.length);
    folders.push(...below.map(({ name }) => path.join(cwd, name)));
  }
  return folders.map((folder) => ({ kind: "folder", path: folder, stamp: stampOf(folder) }));
}

import { readdirSync, statSync } from "node:fs";

/** Source files and folders, but not logs or the temporary files of editors. */
const IMPORTABLE = /^[\w-]+$|^[^.].*\.(?:[cm]?[jt]sx?|json)$/;

/** A text that changes when a file is written, replaced, created or deleted, or when a folder gains or loses a module. */
export function stampOf(path: string): string {
  try {
    const stats = statSync(path);
    if (!stats.isDirectory()) return `${stats.ino} ${stats.size} ${stats.mtimeMs} ${stats.ctimeMs}`;
    const names = readdirSync(path).filter((name) => IMPORTABLE.test(name));
    return `/${names.join("/")}`;
  } catch {
    return "unreadable";
  }
}

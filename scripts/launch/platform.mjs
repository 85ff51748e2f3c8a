// @ts-check
/** How operating systems differ, for the launcher. It is plain JavaScript, so it does not import the SDK's platform.ts. */
import { existsSync, readFileSync } from "node:fs";

/** It has no signals, tells an orphan no new parent, and has npm as a batch file. */
export const IS_WINDOWS = process.platform === "win32";

/** Ends this process as a signal would. @param {NodeJS.Signals} signal */
export function raise(signal) {
  if (!IS_WINDOWS) process.kill(process.pid, signal);
  else if (!process.emit(signal, signal)) process.exit(1);
}

/** @param {number} pid @param {string} name @returns {string} empty where the system does not tell */
export function processFile(pid, name) {
  try {
    return process.platform === "linux" ? readFileSync(`/proc/${pid}/${name}`, "utf8") : "";
  } catch {
    return "";
  }
}

/** Its parent, and its start in ticks since boot. Empty where the system does not tell. @param {number} pid */
export function processFacts(pid) {
  const stat = processFile(pid, "stat");
  // "pid (name) state ppid …": the name may contain spaces and brackets.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return { parent: fields[1] ?? "", startedAt: fields[19] ?? "" };
}

/** @param {number} pid */
export function processExists(pid) {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    // It lives and belongs to another user.
    return error instanceof Error && "code" in error && error.code === "EPERM";
  }
}

/** The machine in the words of package.json's `os`, `cpu` and `libc`. */
export function thisPlatform() {
  return { os: process.platform, cpu: process.arch, libc: libc() };
}

/** The way npm finds it, because npm decides what it installs: by the text of ldd, else by the running Node. */
function libc() {
  if (process.platform !== "linux") return undefined;
  const ldd = existsSync("/usr/bin/ldd") ? readFileSync("/usr/bin/ldd", "utf8") : "";
  if (ldd.includes("musl")) return "musl";
  if (ldd.includes("GNU C Library")) return "glibc";
  const report = /** @type {{ header?: { glibcVersionRuntime?: string } }} */ (
    process.report.getReport()
  );
  return report.header?.glibcVersionRuntime === undefined ? "musl" : "glibc";
}

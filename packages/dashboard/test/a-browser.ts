/** Chromium as the operating system has it; installed where that is possible. */
import assert from "node:assert/strict";
import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";

import { type Browser, chromium } from "playwright-core";

import { installPackage } from "../../server/test/install-package.ts";

/** The headless shell takes less CPU time: the full browser renders its own interface for every context. */
const PACKAGES = ["chromium-headless-shell", "chromium"];
const NAMES = [...PACKAGES, "chromium-browser", "google-chrome", "google-chrome-stable"];

/**
 * Why tests that need a browser are skipped; undefined where there is one. Starts nothing: a test run whose tests are filtered
 * out calls no hook that would stop it.
 *
 * @throws Error in CI when there is none and none can be installed
 */
export function whyNoBrowser(): string | undefined {
  for (const name of PACKAGES) if (findBrowser() === undefined) installPackage(name);
  if (findBrowser() !== undefined) return undefined;
  if (process.env["CI"] === "true") throw new Error("Expected Chromium on PATH; found none.");
  return "there is no Chromium here";
}

/** For `before`; close it in `after`. */
export function aBrowser(): Promise<Browser> {
  const executablePath = findBrowser();
  assert(executablePath !== undefined);
  return chromium.launch({
    executablePath,
    // As root, as in containers, Chromium refuses to start with its sandbox.
    chromiumSandbox: process.getuid?.() !== 0,
    // Without a graphics card, Chromium would emulate one on the CPU.
    args: ["--disable-background-networking", "--disable-component-update", "--disable-gpu"],
  });
}

/** The path of the browser. */
export function findBrowser(): string | undefined {
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  return NAMES.flatMap((name) => folders.map((folder) => join(folder, name))).find(isExecutable);
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

// @ts-check
/** Builds the dashboard when it is missing or older than its sources, with a line that shows that something happens. */
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { openProgress } from "./progress.mjs";

const SOURCES = ["packages/dashboard", "packages/sdk/src/portable", "packages/sdk/src/values"];
const STAMP = "packages/server/ui/dist/.sources";

/**
 * Starts go on without a dashboard when it cannot be built: the server does not need it.
 *
 * @param {string} root the clone
 */
export async function ensureDashboard(root) {
  if (readStamp(root) === digestOfSources(root)) return;
  const progress = openProgress();
  const startedAtMs = performance.now();
  const seconds = () => Math.round((performance.now() - startedAtMs) / 1_000);
  progress.show("Building the dashboard");
  const timer = setInterval(() => progress.show("Building the dashboard", seconds()), 1_000);
  try {
    const { isOk, output } = await buildOnce(root);
    progress.say(
      isOk
        ? `Built the dashboard in ${seconds()} s.`
        : `The dashboard could not be built; going on without it.\n${output.trim()}`,
    );
  } finally {
    clearInterval(timer);
    progress.end();
  }
}

/** Remembers what the dashboard was built from. @param {string} root */
export function writeStamp(root) {
  writeFileSync(join(root, STAMP), digestOfSources(root));
}

/** How often a start looks whether another one has built the dashboard. */
const OTHER_BUILD_LOOKS = 120;

/**
 * Of several starts at the same time one builds; Vite refuses the others, which wait for it.
 *
 * @param {string} root
 */
async function buildOnce(root) {
  const result = await build(root);
  if (result.isOk || !result.output.includes("another Vite build process")) return result;
  for (let look = 0; look < OTHER_BUILD_LOOKS; look += 1) {
    if (readStamp(root) === digestOfSources(root)) return { isOk: true, output: "" };
    await sleep(1_000);
  }
  return result;
}

/**
 * @param {string} root
 * @returns {Promise<{ isOk: boolean, output: string }>}
 */
function build(root) {
  const child = spawn(process.execPath, ["--conditions=source", "scripts/build.ts", "dashboard"], {
    cwd: root,
    stdio: ["ignore", "pipe", "pipe"],
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text) => (output += text));
  }
  return new Promise((resolve) => {
    child.on("error", (error) => resolve({ isOk: false, output: error.message }));
    child.on("close", (code) => resolve({ isOk: code === 0, output }));
  });
}

/** @param {string} root */
function readStamp(root) {
  try {
    return readFileSync(join(root, STAMP), "utf8");
  } catch {
    return undefined;
  }
}

/** @param {string} root */
function digestOfSources(root) {
  const files = SOURCES.map((folder) => join(root, folder))
    .flatMap((folder) => readdirSync(folder, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile() && !entry.parentPath.includes("node_modules"))
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
  const hash = createHash("sha256");
  for (const file of files) hash.update(file.slice(root.length)).update(readFileSync(file));
  return hash.digest("hex");
}

/**
 * Builds the manual's site into the server's package, unless it was built from the same content. Copies of the working tree take the
 * result along, so tests of packages and of the image do not build it again.
 */
import { createHash, hash } from "node:crypto";
import { globSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { VERSION } from "../../packages/server/src/base/version.ts";
import { readPages } from "../../packages/server/src/manual/pages.ts";
import { passagesOf } from "../../packages/server/src/manual/passages.ts";
import type { Passage } from "../../packages/server/src/manual/search.ts";
import { sectionsOf } from "../../packages/server/src/manual/sections.ts";
import { packSite } from "../../packages/server/src/manual/site-blocks.ts";
import { readManifest, type SiteManifest } from "../../packages/server/src/manual/site.ts";
import { mustRun } from "../gates/run-tool.ts";
import { takeInstallLock } from "../launch/install-lock.mjs";
import { ensureInstalled } from "../launch/install.mjs";
import { sidebar } from "./sidebar.ts";
import { filesBelow, siteSources } from "./site-sources.ts";

export const BUILT_SITE = "packages/server/site";

const ROOT = join(import.meta.dirname, "../..");
const TOOLS = join(ROOT, "site");
const WORK = join(TOOLS, "dist/build");
const PAGES = join(WORK, "pages");
/** What the site depends on besides its sources. */
const INPUTS = [
  ...["site", "site/.vitepress", "scripts/site", "packages/server/src/manual"],
  ...["packages/sdk/src", "python/src"],
];
const TOOL_MS_MAX = 15 * 60_000;

type Sources = ReturnType<typeof siteSources>;

/** Installs the site's tools if it has to build. Of several processes one builds, and the others wait. */
export async function ensureSite(): Promise<void> {
  const sources = siteSources(ROOT);
  const digest = digestOf(sources);
  const built = join(ROOT, BUILT_SITE);
  if (readManifest(built)?.digest === digest) return;
  await ensureInstalled(TOOLS);
  const lock = await takeInstallLock(TOOLS, () => undefined);
  try {
    if (readManifest(built)?.digest === digest) return;
    rmSync(WORK, { recursive: true, force: true });
    await render(sources);
    compress(digest);
    rmSync(built, { recursive: true, force: true });
    renameSync(join(WORK, "compressed"), built);
  } finally {
    lock.release();
  }
}

function digestOf(sources: Sources): string {
  const digest = createHash("sha256").update(VERSION);
  for (const [path, content] of sources) digest.update(path).update(content);
  for (const file of INPUTS.flatMap((folder) => filesBelow(ROOT, folder)))
    digest.update(file).update(readFileSync(join(ROOT, file)));
  return digest.digest("hex");
}

async function render(sources: Sources): Promise<void> {
  const node = (...args: readonly string[]): Promise<string> =>
    mustRun(ROOT, ["node", ...args], { directory: TOOLS, timeoutMs: TOOL_MS_MAX });
  for (const [path, content] of sources) write(join(PAGES, path), content);
  await node("node_modules/typedoc/bin/typedoc", "--out", join(PAGES, "api/typescript"));
  await node("python-api.ts", join(PAGES, "api/python.md"));
  const passages = [...passagesOf(readPages()), ...apiPassages()];
  write(join(PAGES, "public/passages.json"), JSON.stringify(passages));
  write(join(WORK, "facts.json"), JSON.stringify({ version: VERSION, sidebar: sidebar(ROOT) }));
  await node("node_modules/vitepress/bin/vitepress.js", "build");
}

/** Only the exported names of the API references. Their members would double the index, and drown the guides. */
function apiPassages(): readonly Passage[] {
  return filesBelow(PAGES, "api").flatMap((page) => {
    const markdown = readFileSync(join(PAGES, page), "utf8");
    const sections = sectionsOf(markdown);
    return passagesOf(new Map([[page, markdown]])).filter((_, index) =>
      [1, 3].includes(sections[index]?.level ?? 0),
    );
  });
}

function compress(digest: string): void {
  const read = (file: string): Buffer => readFileSync(join(WORK, "html", file));
  const names = globSync("**/*.{html,js,css,json,md,txt,sql,png,svg}", { cwd: join(WORK, "html") });
  const { blocks, files } = packSite(
    new Map(names.map((name) => [name.replaceAll("\\", "/"), read(name)])),
  );
  for (const [name, content] of Object.entries({ ...blocks, "LICENSES.txt": read("LICENSES.txt") }))
    write(join(WORK, "compressed", name), content);
  const scripts = String(read("index.html")).matchAll(/<script[^>]*>([^<][^]*?)<\/script>/g);
  const manifest: SiteManifest = {
    digest,
    files,
    scriptHashes: [...scripts].map(([, code = ""]) => hash("sha256", code, "base64")),
  };
  write(join(WORK, "compressed/manifest"), JSON.stringify(manifest));
}

function write(path: string, content: string | Buffer): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
}

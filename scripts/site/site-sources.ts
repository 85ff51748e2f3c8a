/**
 * The sources of the site: the manual, and all that its links reach in the repository, so that no link needs a network. Markdown
 * becomes a page, a source file plain text, and a folder a list.
 */
import { existsSync, globSync, readFileSync, statSync } from "node:fs";
import { basename, join, posix } from "node:path";

import { readPages } from "../../packages/server/src/manual/pages.ts";
import { sectionsOf } from "../../packages/server/src/manual/sections.ts";
import { withTabs } from "./tabs.ts";

/** Folders whose files users read or copy. Of others the site only has the names. */
const BROWSABLE = /^(docs|examples|deploy|proto)\b/;
/** It is in the sidebar, which takes only pages. */
const SCHEMA = "docs/schema.sql";
const PICTURE = /\.(png|svg)$/;
const UNTRACKED =
  /^(\..*|node_modules|dist|coverage|venv|__pycache__|next-env\.d\.ts|.*\.(log|env|kept|tsbuildinfo))$/;
const SOURCE =
  /\.(md|tsx?|mjs|py|proto|sql|ya?ml|tpl|sh|service|css)$|(?<!-lock)\.json$|Dockerfile$/;
/** Code comes first, since what looks like a link in it is none. */
const CODE_OR_LINK = /^ *(`{3,})[^]*?^ *\1|`[^`\n]*`|\]\((?![a-z]+:)([^)#\s]+)/gm;
/** Drawing it takes a library larger than the site, and the table below it says the same. */
const STATE_DIAGRAM = /^```mermaid\nstateDiagram[^]*?^```/gm;

/** Contents by path. Those below `public/` are served as they are. */
export function siteSources(root: string): ReadonlyMap<string, string | Buffer> {
  const sources = new Map<string, string | Buffer>([
    ["public/icon.svg", readFileSync(join(root, "packages/dashboard/src/styles/icon.svg"))],
  ]);
  // For assistants: llms.txt, and the Markdown that it links to.
  for (const file of filesBelow(root, "docs"))
    sources.set(file.replace("docs", "public"), readFileSync(join(root, file)));
  const reached = new Set([...readPages().keys()].map((page) => `docs/${page}`));
  for (const path of reached) {
    const place = placeOf(root, path);
    const content = contentOf(root, path);
    if (!place.endsWith(".md")) {
      sources.set(`public/${place}`, content);
      continue;
    }
    const folder = isFolder(root, path) ? path : posix.dirname(path);
    const text = String(content).replaceAll(CODE_OR_LINK, (all, _fence, link?: string) => {
      if (link === undefined) return all;
      const target = posix.join(folder, link).replace(/\/$/, "");
      // The docs gate reports it. A draft must not take the site away.
      if (target.startsWith("..") || !existsSync(join(root, target))) return "](/missing.md";
      const readme = posix.join(target, "README.md");
      const shown = !BROWSABLE.test(target) && existsSync(join(root, readme)) ? readme : target;
      reached.add(shown);
      return `](/${placeOf(root, shown)}`;
    });
    sources.set(place, withTabs(text.replaceAll(STATE_DIAGRAM, "")));
  }
  return sources;
}

/** Where the site has a file or folder of the repository. */
export function placeOf(root: string, path: string): string {
  if (path === "docs/README.md") return "index.md";
  if (path === SCHEMA) return "schema.md";
  const inside = path.startsWith("docs/") ? path.slice("docs/".length) : `source/${path}`;
  const place = inside.replaceAll(/[^\w./-]|(?<=\/)\./g, "_");
  if (isFolder(root, path)) return `${place}/${BROWSABLE.test(path) ? "files.md" : "files.txt"}`;
  return PICTURE.test(path) || /\.(md|txt)$/.test(path) ? place : `${place}.txt`;
}

/** Sorted paths from the root, without what tools leave behind. */
export function filesBelow(root: string, folder: string): readonly string[] {
  const exclude = (path: string): boolean => UNTRACKED.test(basename(path));
  return globSync("**/*", { cwd: join(root, folder), exclude })
    .map((file) => `${folder}/${file.replaceAll("\\", "/")}`)
    .filter((file) => !exclude(file) && !isFolder(root, file))
    .sort();
}

function contentOf(root: string, path: string): string | Buffer {
  if (isFolder(root, path)) return listing(root, path);
  const content = readFileSync(join(root, path));
  return path === SCHEMA ? `# Database schema\n\n\`\`\`sql\n${String(content)}\`\`\`\n` : content;
}

function listing(root: string, folder: string): string {
  const files = filesBelow(root, folder).filter((file) => SOURCE.test(file));
  if (!BROWSABLE.test(folder)) return `Files of the repository:\n\n${files.join("\n")}\n`;
  const lines = files.map((file) => {
    const name = posix.relative(folder, file);
    const [top] = file.endsWith(".md") ? sectionsOf(readFileSync(join(root, file), "utf8")) : [];
    return `- [${top?.title ?? `\`${name}\``}](${name})`;
  });
  return `# ${folder}\n\n${lines.join("\n")}\n`;
}

function isFolder(root: string, path: string): boolean {
  return statSync(join(root, path), { throwIfNoEntry: false })?.isDirectory() === true;
}

/** The licence notices of what an artifact bundles. It needs only Node, because the wheels and the image call it without the build tools. */
import { closeSync, existsSync, openSync, readdirSync, readFileSync, readSync } from "node:fs";
import { join, relative, resolve } from "node:path";

import { BINARIES, CONTAINED } from "./bundled-parts.ts";

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
  readonly author?: string | { readonly name: string };
}

interface Bundler {
  getModuleIds(): Iterable<string>;
  emitFile(file: { type: "asset"; fileName: string; source: string }): unknown;
}

const PACKAGE = /.*node_modules\/(?:@[^/]+\/)?[^/.@][^/]*(?=\/)/;
const LICENSE_FILE = /^(?:(?:un|mit-)?licen[sc]e|copying)(?![a-z])/i;
const NOTICE_FILE = /^(?:third.?party.?)?notice/i;
/** ELF, Mach-O, universal Mach-O and WebAssembly. */
const MAGIC_NUMBERS = new Set(["7f454c46", "cffaedfe", "cafebabe", "0061736d"]);

/**
 * The notices of each npm package that has one of these files.
 *
 * @param parts further texts of `licenses`
 * @throws Error when a package has no notice
 */
export function licensesOf(
  root: string,
  files: readonly string[],
  parts: readonly string[] = [],
): string {
  const folders = new Set(files.flatMap((file) => PACKAGE.exec(file.replaceAll("\\", "/")) ?? []));
  const packages = [...folders].sort().map((folder) => noticeOf(resolve(root, folder)));
  const texts = [...new Set([...packages.flatMap((one) => one.parts), ...parts])].map((part) => ({
    title: part,
    text: textOf(part),
  }));
  // Dozens of packages have the same long text.
  return [...Map.groupBy([...packages, ...texts], ({ text }) => text.trim())]
    .map(([text, owners]) => `${owners.map(({ title }) => `==== ${title}\n`).join("")}\n${text}\n`)
    .join("\n");
}

/** The notices of all below a folder. @throws Error when a package or a binary has none */
export function licensesBelow(folder: string): string {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)))
    .sort();
  const binaries = files.filter((file) => isBinary(join(folder, file)));
  const partsOf = (file: string): readonly string[] | undefined =>
    BINARIES.find(([pattern]) => pattern.test(file))?.[1];
  const unknown = binaries.filter((file) => partsOf(file) === undefined);
  if (unknown.length > 0)
    throw new Error(
      `No licence notice for ${unknown.join(", ")}. Add it to scripts/build/bundled-parts.ts.`,
    );
  const others = files.filter((file) => /^node\/LICENSE$|\/LICENSES\.txt$/.test(file));
  const notices = licensesOf(
    folder,
    files,
    binaries.flatMap((file) => partsOf(file) ?? []),
  );
  return [...others.map((file) => `See also ${file}`), notices].join("\n");
}

/** A plugin for Vite, which adds `LICENSES.txt` to its output. */
export const licensesPlugin = {
  name: "licenses",
  generateBundle(this: Bundler): void {
    const files = [...this.getModuleIds()].map((id) => id.replace("\0", ""));
    this.emitFile({ type: "asset", fileName: "LICENSES.txt", source: licensesOf(".", files) });
  },
};

function noticeOf(folder: string): { title: string; text: string; parts: readonly string[] } {
  const read = (file: string): string => readFileSync(join(folder, file), "utf8");
  const named = (pattern: RegExp): string[] =>
    readdirSync(folder)
      .filter((file) => pattern.test(file))
      .map(read);
  const {
    name,
    version,
    license = "undeclared",
    author,
  }: Manifest = JSON.parse(read("package.json"));
  const title = `${name}@${version} (${license})`;
  const own = named(LICENSE_FILE);
  const parts = [...(CONTAINED.find(([pattern]) => pattern.test(name))?.[1] ?? [])];
  if (own.length === 0) {
    // Without a file, it gets the standard text of the licence that it declares.
    parts.push(...license.split(/[()]| AND | OR /).filter(Boolean));
    const holder = typeof author === "object" ? author.name : (author ?? `the authors of ${name}`);
    own.push(`By ${holder}. The text of its licence is below.`);
    own.push(...named(/^readme/i).flatMap((text) => /^#+ licen[sc][^]*/im.exec(text) ?? []));
  }
  if (name.startsWith("@img/sharp-libvips-")) {
    // All these libraries are linked into its one binary.
    const linked: object = JSON.parse(read("versions.json"));
    own.push(read("versions.json"));
    parts.push(...Object.keys(linked).map((library) => `libvips/${library}`));
  }
  const missing = parts.find((part) => !existsSync(fileOf(part)));
  if (missing !== undefined)
    throw new Error(
      `No licence notice for ${title}: scripts/build/licenses has no ${missing}.txt.`,
    );
  return { title, text: [...own, ...named(NOTICE_FILE)].join("\n\n"), parts };
}

function textOf(part: string): string {
  return readFileSync(fileOf(part), "utf8");
}

function fileOf(part: string): URL {
  return new URL(`licenses/${part}.txt`, import.meta.url);
}

function isBinary(file: string): boolean {
  const [descriptor, start] = [openSync(file, "r"), Buffer.alloc(4)];
  readSync(descriptor, start);
  closeSync(descriptor);
  return MAGIC_NUMBERS.has(start.toString("hex"));
}

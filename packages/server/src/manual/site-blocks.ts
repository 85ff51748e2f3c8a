/** The site's files are compressed in blocks, because they repeat each other: each page has the sidebar, and its script has its text again. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { brotliCompressSync, brotliDecompress, constants } from "node:zlib";

import type { SiteManifest } from "./site.ts";

type Place = SiteManifest["files"][number];

/** A request decompresses its whole block. A file that is larger than this is not split, and gets a block of its own. */
const BLOCK_BYTES_MAX = 1024 * 1024;
/** An install from git builds the site, and the highest quality would slow that down. */
const COMPRESSION = { params: { [constants.BROTLI_PARAM_QUALITY]: 7 } };

/** @returns the content of each block by the name of its file, and the `files` of the manifest */
export function packSite(contents: ReadonlyMap<string, Buffer>): {
  readonly blocks: Readonly<Record<string, Buffer>>;
  readonly files: Place[];
} {
  const parts = new Map<string, readonly Buffer[]>();
  const files: Place[] = [];
  for (const [name, content] of [...contents].sort(([a], [b]) =>
    pageOf(a) < pageOf(b) ? -1 : 1,
  )) {
    const last = files.at(-1);
    const fits = last !== undefined && last.end + content.length <= BLOCK_BYTES_MAX;
    const [block, start] = fits ? [last.block, last.end] : [`${parts.size}.br`, 0];
    parts.set(block, [...(parts.get(block) ?? []), content]);
    files.push({ name, block, start, end: start + content.length });
  }
  const blocks = [...parts].map(
    ([block, all]) => [block, brotliCompressSync(Buffer.concat(all), COMPRESSION)] as const,
  );
  return { blocks: Object.fromEntries(blocks), files };
}

export async function readSiteFile(
  directory: string,
  { block, start, end }: Place,
): Promise<Buffer> {
  const all = await promisify(brotliDecompress)(await readFile(join(directory, block)));
  // A copy, so that a slow reader does not keep the block in memory.
  return Buffer.from(all.subarray(start, end));
}

/** Sorts `assets/a_b.md.js` next to `a/b.html`. */
function pageOf(name: string): string {
  return name.replace(/^assets\//, "").replaceAll("/", "_");
}

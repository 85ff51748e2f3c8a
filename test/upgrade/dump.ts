/** The files in dumps/: what a release has left in its databases, and what it has observed. */
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { constants, zstdCompressSync, zstdDecompressSync } from "node:zlib";

import type { ReleaseCommit } from "../../scripts/revisions.ts";
import type { Call } from "./tasks-program.ts";

export interface Dump {
  /** When the release's server had stopped, by the clock of the recording. */
  readonly atMs: number;
  /** The output of pg_dump, by the name of the database. `baton` is the server's. */
  readonly databases: Readonly<Record<string, string>>;
  /** The results of `Site.left`, by name. */
  readonly left: Readonly<Record<string, unknown>>;
  /** What `Work.read` gave under the release, by the name of the work. */
  readonly views: Readonly<Record<string, unknown>>;
  /** What `Work.finish` gave for the twins, by the name of the work. */
  readonly twins: Readonly<Record<string, unknown>>;
  readonly calls: readonly Call[];
  /** The process id of the worker that was killed while it ran jobs. */
  readonly killedPid: number;
}

const fileOf = (commit: ReleaseCommit): string =>
  path.join(import.meta.dirname, "dumps", `${commit}.json.zst`);

export function readDump(commit: ReleaseCommit): Dump {
  const dump: Dump = JSON.parse(zstdDecompressSync(readFileSync(fileOf(commit))).toString());
  return dump;
}

export function writeDump(commit: ReleaseCommit, dump: Dump): void {
  const params = { [constants.ZSTD_c_compressionLevel]: 19 };
  writeFileSync(fileOf(commit), zstdCompressSync(JSON.stringify(dump), { params }));
}

/** A view or an outcome as a dump holds it. A field that is `undefined` becomes `null`, so that a value in its place is noticed. */
export function asStored(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value ?? null, (_name, member: unknown) => member ?? null));
}

import { createReadStream } from "node:fs";
import { copyFile, mkdtemp, rm, stat, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { createGunzip, createZstdDecompress } from "node:zlib";

import { PLATFORM } from "@baton/sdk/internal";

import { fatal } from "../faults.ts";
import { existingFile, type AllowedFolder } from "../files/allowed-folder.ts";

/** Where the data of a job comes from; exactly one is given. */
export interface AnalysisSource {
  readonly file?: string | undefined;
  readonly text?: string | undefined;
  readonly base64?: string | undefined;
}

/** The data as a file of a temporary folder, which is removed when the scope ends. */
export interface SourceFile extends AsyncDisposable {
  readonly path: string;
  readonly directory: string;
  /** Bounds what DuckDB writes into the directory, so that a compressed file cannot fill the disk. */
  readonly diskBytesMax: number;
  /** Where a rewritten copy may be put. */
  readonly copyPath: string;
  /** Decompressed. */
  readonly bytes: () => AsyncIterable<Uint8Array>;
}

/**
 * Puts the data where DuckDB may read it. A file of the files folder is linked rather than named: DuckDB takes `*`, `?`
 * and `[` in a name for a pattern.
 *
 * @throws Fatal when the file does not exist or leads out of the folder
 */
export async function placeSource(
  files: AllowedFolder,
  { file, text, base64 }: AnalysisSource,
): Promise<SourceFile> {
  const original = file === undefined ? undefined : await existingFile(files, file);
  const directory = await mkdtemp(join(tmpdir(), "baton-analysis-"));
  const remove = () => rm(directory, { recursive: true, force: true });
  try {
    // The end of the name tells DuckDB about compression.
    const compression = /\.(gz|zst)$/i.exec(original ?? "")?.[0].toLowerCase() ?? "";
    const path = join(directory, `data${compression}`);
    if (original !== undefined)
      await (PLATFORM.hasSymbolicLinks ? symlink(original, path) : copyFile(original, path));
    else if (text !== undefined) await writeFile(path, text);
    else await writeFile(path, base64 ?? "", "base64");
    const bytes = (): AsyncIterable<Uint8Array> => decompressed(path, compression);
    const diskBytesMax = Math.max(COPY_CHARACTERS_MAX, (await stat(path)).size * GROWTH_MAX);
    return {
      path,
      directory,
      diskBytesMax,
      copyPath: join(directory, "copy"),
      bytes,
      [Symbol.asyncDispose]: remove,
    };
  } catch (error) {
    await remove();
    throw error;
  }
}

async function* decompressed(path: string, compression: string): AsyncGenerator<Uint8Array> {
  const stream = createReadStream(path);
  if (compression === "") return yield* stream;
  const inflater = compression === ".gz" ? createGunzip() : createZstdDecompress();
  try {
    // Errors of either stream reach the reader.
    yield* pipeline(stream, inflater, () => undefined);
  } catch (cause) {
    if (!(cause instanceof Error) || "syscall" in cause) throw cause;
    throw fatal("file_unusable", `Cannot decompress the file: ${cause.message}.`, { cause });
  }
}

/** A compressed file must not fill the disk. */
const COPY_CHARACTERS_MAX = 4 * 1024 ** 3;
/** How many times its own size a large source may take in DuckDB's format, which compresses long texts less than Parquet does. */
const GROWTH_MAX = 20;

/** The text of a copy. @throws Fatal file_too_large */
export async function* bounded(chunks: AsyncIterable<string>): AsyncGenerator<string> {
  let count = 0;
  for await (const chunk of chunks) {
    count += chunk.length;
    if (count > COPY_CHARACTERS_MAX) {
      const message = "The data needs a temporary copy of more than 4 GiB. Convert it to Parquet.";
      throw fatal("file_too_large", message);
    }
    yield chunk;
  }
}

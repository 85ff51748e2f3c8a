/** The background work of a photo library. Each subfolder of `PHOTOS_FOLDER` is a library. */
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";

import { createClient, Fatal, task, type Client } from "@baton/sdk";
import { Pool } from "pg";
import sharp from "sharp";
import { z } from "zod";

const FOLDER = process.env["PHOTOS_FOLDER"] ?? "photos";
/** Files for each transaction and checkpoint. A real library would take some hundreds. */
const PAGE_SIZE = 10;

export const pool: Pool = new Pool({ connectionString: process.env["PHOTOS_DATABASE_URL"] });
pool.on("error", console.error);
export const client: Client = createClient();

/** A library's name becomes part of a path, so it has no slashes and no dots. */
const libraryName = z.string().regex(/^[\w -]{1,100}$/);

export const thumbnail = task({
  name: "thumbnail",
  input: z.object({ library: libraryName, file: z.string() }),
  attemptTimeout: "1m",
  async run({ library, file }, ctx) {
    const original = await readFile(join(FOLDER, library, file));
    const image = await sharp(original)
      .resize(64, 64)
      .webp()
      .toBuffer()
      .catch((cause: unknown) => {
        throw new Fatal(`${file} is not an image`, { code: "unreadable", cause });
      });
    // Without the transaction, a retry after a crash would add the bytes a second time.
    await ctx.transaction("store", pool, async (tx) => {
      await tx.query(
        "update photo set state = 'ready', reason = null, thumbnail = $3 where library = $1 and file = $2",
        [library, file, image],
      );
      await tx.query(
        "insert into storage values ($1, $2) on conflict (library) do update set bytes = storage.bytes + $2",
        [library, image.length],
      );
    });
  },
  async onFailure({ input, error }) {
    if (input === undefined) return;
    // The hook can run after an operator has redriven the job, so it leaves a photo alone that is ready.
    await pool.query(
      "update photo set state = 'failed', reason = $3 where library = $1 and file = $2 and state = 'pending'",
      [input.library, input.file, error.code],
    );
  },
});

/** How far a scan has come: the number of its next page, and the last file of the page before. */
interface Position {
  readonly page: number;
  readonly after: string;
}

export const scan = task({
  name: "scan",
  input: z.object({ library: libraryName }),
  heartbeatTimeout: "1m",
  async run({ library }, ctx) {
    const files = (await readdir(join(FOLDER, library))).sort();
    let { page, after } = (await ctx.loadCheckpoint<Position>()) ?? { page: 0, after: "" };
    ctx.log.info(`Starting at page ${page}`);
    for (;;) {
      ctx.signal.throwIfAborted();
      const left = files.filter((file) => file > after);
      ctx.progress({ done: files.length - left.length, total: files.length });
      if (left.length === 0) return;
      // After a crash between the commit and the checkpoint, the page is skipped although the folder may have changed.
      // So the position comes from the transaction's stored result, and not from the folder.
      after = await ctx.transaction(`page ${page}`, pool, async (tx) => {
        const next = left.slice(0, PAGE_SIZE);
        const { rows } = await tx.query<{ file: string }>(
          "insert into photo (library, file) select $1, unnest($2::text[]) on conflict do nothing returning file",
          [library, next],
        );
        // With `tx`, the jobs exist only if their photos do. `ctx.enqueue` would submit them before the commit.
        for (const { file } of rows)
          await client.enqueue(thumbnail, { library, file }, { tx, tags: ctx.job.tags });
        return next.at(-1) ?? after;
      });
      page += 1;
      await ctx.saveCheckpoint({ page, after });
    }
  },
});

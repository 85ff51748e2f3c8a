/** Reads workbooks in a thread: a small file can unpack to much XML. */
import { IsolatedPool, IsolationError, moduleBeside } from "../isolation/isolated-pool.ts";
import type { SheetText, WorkbookRequest } from "./serve-workbooks.ts";
import { TableError } from "./table-error.ts";
import type { Bytes } from "./text-stream.ts";

const WORKBOOK_BYTES_MAX = 64 * 1024 * 1024;
const TIMEOUT_MS = 10 * 60_000;

const threads = new IsolatedPool<WorkbookRequest, SheetText>({
  kind: "thread",
  module: moduleBeside(import.meta.url, "serve-workbooks"),
  countMax: 1,
  heapMegabytesMax: 1_024,
});

/** @throws TableError */
export async function readSheet(
  bytes: Bytes,
  request: Omit<WorkbookRequest, "bytes">,
  signal: AbortSignal,
): Promise<SheetText> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of bytes()) {
    size += chunk.length;
    if (size > WORKBOOK_BYTES_MAX) {
      throw new TableError(
        `The workbook is larger than ${WORKBOOK_BYTES_MAX} bytes. Save it as CSV.`,
      );
    }
    chunks.push(chunk);
  }
  try {
    const whole = { ...request, bytes: Buffer.concat(chunks) };
    return await threads.run(whole, { timeoutMs: TIMEOUT_MS, signal });
  } catch (cause) {
    if (!(cause instanceof IsolationError)) throw cause;
    throw new TableError(`Cannot read the workbook: ${cause.message}.`, { cause });
  }
}

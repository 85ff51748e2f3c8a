/**
 * Gives memory back earlier than V8 would. V8 starts a collection only after about 64 MiB of new buffers, and finishes it some time later.
 * Meanwhile a flood of large bulks leaves hundreds of megabytes of dead buffers and strings behind.
 */
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

const MIB = 1024 * 1024;
/** Three quarters of the memory that the sizing guide allows a server. */
const TIGHT_BYTES = 384 * MIB;
/** A collection blocks the event loop for longer the more objects there are. With a larger heap, it could delay heartbeats. */
const COLLECTED_HEAP_BYTES_MAX = 384 * MIB;

let collect: unknown;

/** Frees a buffer that has its memory to itself, such as one of `Buffer.allocUnsafeSlow`. It and all views of it are empty afterwards. */
export function freeBuffer({ buffer }: Buffer): void {
  if (buffer instanceof ArrayBuffer) buffer.transfer(0);
}

/** Runs a full garbage collection if the process is near the memory that the sizing guide allows. @returns whether it did */
export function collectIfTight(): boolean {
  if (process.memoryUsage.rss() < TIGHT_BYTES) return false;
  if (getHeapStatistics().used_heap_size > COLLECTED_HEAP_BYTES_MAX) return false;
  collect ??= collector();
  if (typeof collect === "function") Reflect.apply(collect, undefined, []);
  return true;
}

/** The flag puts `gc` into every new context, so it is set only for a moment. */
function collector(): unknown {
  if (globalThis.gc !== undefined) return globalThis.gc;
  setFlagsFromString("--expose-gc");
  const found: unknown = runInNewContext("globalThis.gc");
  setFlagsFromString("--no-expose-gc");
  return found;
}

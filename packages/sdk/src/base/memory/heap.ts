import { getHeapStatistics } from "node:v8";

/** The heap size from which memory limits are derived. It follows `--max-old-space-size`, but is at least what the manual requires. */
export const HEAP_BYTES: number = Math.max(512 * 1024 * 1024, getHeapStatistics().heap_size_limit);

/** The part of the heap that belongs to V8's young generation, and so cannot hold long-lived values. By default, Node 26 gives that generation at most 96 MiB. */
const YOUNG_BYTES = 96 * 1024 * 1024;

/** How much memory the values of a worker's durable functions may retain. */
export const RETAINED_BYTES_MAX: number = Math.floor(((HEAP_BYTES - YOUNG_BYTES) * 2) / 3);

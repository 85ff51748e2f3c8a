import { getHeapStatistics } from "node:v8";

/** What limits of memory are shares of. It follows `--max-old-space-size`, but no limit shrinks below the heap that the manual asks for. */
export const HEAP_BYTES: number = Math.max(512 * 1024 * 1024, getHeapStatistics().heap_size_limit);

/** The part of that limit in which nothing stays. */
const YOUNG_BYTES = 192 * 1024 * 1024;

/** What the values of a worker's functions may keep. */
export const RETAINED_BYTES_MAX: number = Math.floor(((HEAP_BYTES - YOUNG_BYTES) * 2) / 3);

/** Limits how far V8 grows a server's heap beyond its live objects. */
import { PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";

/**
 * The young generation stops growing when each of its two halves has this capacity. Growth before the first turn of the event loop is
 * not undone: a server that is busy from its first second can reach 32 MiB.
 */
const YOUNG_BYTES_MAX = 16 * 2 ** 20;
/** V8 reports the capacity without page headers, and after some collections an eighth too low. */
const UNREPORTED_SHARE = 0.2;
/**
 * How far the old generation may grow beyond its live objects. V8 starts a full collection when the remaining room is smaller than the
 * young generation. With 50 %, that happened every 15,000 jobs, and marking 40 MiB of live objects took a quarter of the server's CPU time.
 */
const OLD_GROWTH_PERCENT = 100;

/**
 * Keeps the heap of this process small. A server allocates many objects and keeps few. By default, V8 then grows the young generation to
 * 128 MiB and the old one to four times its live objects, and releases neither. With 1 M jobs submitted in bulk, the server used 388 to
 * 418 MiB. With these bounds it uses about 235 MiB, and a few percent more CPU time.
 *
 * Does nothing if the user has started Node with `--max-semi-space-size`. Baton cannot set that option itself, because V8 reads it only
 * at the start of a process. The growth factors can be changed at any time.
 */
export function boundHeap(): void {
  if (hasUserDecided()) return;
  setFlagsFromString(`--heap-growing-percent=${OLD_GROWTH_PERCENT}`);
  // With a small young generation, the objects of jobs in flight survive a collection, and V8 would then create later objects of that
  // kind in the old generation. After a job's end, such an object keeps the young objects that it refers to alive until
  // the next full collection.
  setFlagsFromString("--no-allocation-site-pretenuring");
  // V8 doubles the young generation at a collection, and shrinks it while the process idles. After that, it must be able to grow again.
  let wasFull: boolean | undefined;
  const observer = new PerformanceObserver(() => {
    const isFull = youngCapacity() > YOUNG_BYTES_MAX * (1 - UNREPORTED_SHARE);
    if (isFull === wasFull) return;
    wasFull = isFull;
    setFlagsFromString(`--semi-space-growth-factor=${isFull ? 1 : 2}`);
  });
  observer.observe({ entryTypes: ["gc"] });
}

/**
 * Keeps the young generation at its size until {@link boundHeap} is called. Call it before the server's modules are imported: nearly all
 * that they allocate survives, so V8 would grow the young generation to its maximum of 128 MiB, and keep that while the server is busy.
 */
export function holdYoungGeneration(): void {
  if (!hasUserDecided()) setFlagsFromString("--semi-space-growth-factor=1");
}

function hasUserDecided(): boolean {
  const given = [...process.execArgv, process.env["NODE_OPTIONS"]].join(" ").replaceAll("_", "-");
  return given.includes("--max-semi-space-size");
}

/** Bytes for objects in one half. */
function youngCapacity(): number {
  const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space");
  return space === undefined ? 0 : space.space_used_size + space.space_available_size;
}

/** Like isolated-work.ts, with modules that take long to load. */
Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 4_100);
await import("./isolated-work.ts");

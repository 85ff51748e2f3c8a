import { after } from "node:test";

interface Cleanup {
  readonly after: (cleanup: () => unknown) => void;
}

/** Collects what a suite has to clean up; called in the body of its `describe`. Cleans up in reverse order. */
export function suiteCleanup(): Cleanup {
  return testCleanup({ after });
}

/** The same for one test, whose own hooks run in the order of their registration. */
export function testCleanup(t: Cleanup): Cleanup {
  const cleanups: (() => unknown)[] = [];
  t.after(async () => {
    for (const cleanup of cleanups.reverse()) await cleanup();
  });
  return { after: (cleanup) => void cleanups.push(cleanup) };
}

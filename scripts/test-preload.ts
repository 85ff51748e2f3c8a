/**
 * Preloaded into each test process. Seeds fast-check, and ends the process after `?ms=`, saying what kept it alive: node:test
 * ends a test that takes too long, but waits for ever for a process with an open handle.
 */
import fastCheck from "fast-check";

import { SEED } from "../packages/server/test/seed.ts";

const ms = Number(new URL(import.meta.url).searchParams.get("ms"));

setTimeout(() => {
  const open = process.getActiveResourcesInfo();
  console.error(
    `The test file took longer than ${ms} ms and was ended. Still open: ${open.join(", ")}`,
  );
  process.exit(1);
}, ms).unref();

fastCheck.configureGlobal({ seed: SEED });

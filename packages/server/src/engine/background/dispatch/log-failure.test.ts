import assert from "node:assert/strict";
import { it } from "node:test";

import { pino } from "pino";

import { logFailure } from "./log-failure.ts";

it("a loop that keeps failing in the same way does not flood the log", () => {
  const lines: string[] = [];
  const logger = pino({}, { write: (line) => void lines.push(line) });

  for (const [loop, message] of ["ax", "ax", "bx", "ay", "ay"])
    logFailure(logger, new Error(message), loop);

  assert.equal(lines.length, 3);
});

import { isUtf8 } from "node:buffer";

import { task } from "@baton/sdk";
import { z } from "zod";

import { exactInput, PASSES_ALL_DIGITS } from "./all-digits.ts";

/**
 * Returns its input: any JSON. Bytes that are no JSON come back as text when they are UTF-8, else as
 * `{ base64: "…" }`.
 */
export function echoTask() {
  return task({
    name: "echo",
    description: "Returns its input.",
    ...PASSES_ALL_DIGITS,
    input: z.unknown().meta({ description: "Any JSON." }),
    run: (input, ctx): unknown => {
      if (Buffer.isBuffer(input)) return echoOfBytes(input);
      // Exact numbers are only fit for serialising, so another handler that calls this task gets its plain value back.
      return ctx.job.task === "echo" ? exactInput(ctx, input) : input;
    },
  });
}

function echoOfBytes(bytes: Buffer): unknown {
  return isUtf8(bytes) ? bytes.toString("utf8") : { base64: bytes.toString("base64") };
}

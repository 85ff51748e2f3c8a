import { availableParallelism } from "node:os";

import { task } from "@baton/sdk";
import { z } from "zod";

import {
  exactInput,
  largeIntegersOf,
  PASSES_ALL_DIGITS,
  resultReader,
  withIntegersOf,
} from "./all-digits.ts";
import { fatal } from "./faults.ts";
import { IsolatedPool, IsolationError, moduleBeside } from "./isolation/isolated-pool.ts";
import type { ScriptRequest } from "./script/serve-scripts.ts";

const CODE_CHARACTERS_MAX = 100_000;
const TIMEOUT_MS_DEFAULT = 1_000;
const TIMEOUT_MS_MAX = 60_000;
/** For a thread that loads its engine on a busy machine. */
const LOAD_MS_MAX = 5_000;
/** Scripts have 64 MB of their own, outside of this heap. */
const THREAD_MEGABYTES_MAX = 128;

const scriptInput = z.strictObject({
  code: z
    .string()
    .min(1)
    .max(CODE_CHARACTERS_MAX)
    .describe("JavaScript. The result is what it returns, or the value of its last expression."),
  input: z.json().default(null).describe("What the script sees as input."),
  largeIntegers: z
    .enum(["bigint", "round"])
    .optional()
    .describe("How the script sees integers beyond 2^53. Without it, reading one fails the job."),
  keepIntegers: z
    .boolean()
    .default(false)
    .describe("Restore all digits of large integers that the script passes on from its input."),
  timeoutMs: z
    .int()
    .min(1)
    .max(TIMEOUT_MS_MAX)
    .default(TIMEOUT_MS_DEFAULT)
    .describe("Time limit of the script; at most 1 minute."),
});
const jqInput = z.strictObject({
  filter: z.string().min(1).max(CODE_CHARACTERS_MAX).describe("A jq filter, such as .items[0]."),
  input: z.json().default(null).describe("What the filter is applied to."),
  all: z
    .boolean()
    .default(false)
    .describe("Return the list of all outputs, not only the first one."),
  timeoutMs: z
    .int()
    .min(1)
    .max(TIMEOUT_MS_MAX)
    .default(TIMEOUT_MS_DEFAULT)
    .describe("Time limit of the filter; at most 1 minute."),
});

/** Scripts and filters run in threads without any access to files, network, processes or this program's memory. */
function scriptThreads(): IsolatedPool<ScriptRequest, string> {
  return new IsolatedPool<ScriptRequest, string>({
    kind: "thread",
    module: moduleBeside(import.meta.url, "script/serve-scripts"),
    countMax: Math.min(4, availableParallelism()),
    heapMegabytesMax: THREAD_MEGABYTES_MAX,
  });
}

/** The two tasks that compute: `script` in JavaScript and `jq`. They share their threads. */
export function scriptTasks() {
  const threads = scriptThreads();
  const run = async (
    request: ScriptRequest,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<string> => {
    try {
      return await threads.run(request, { timeoutMs: timeoutMs + LOAD_MS_MAX, signal });
    } catch (error) {
      if (!(error instanceof IsolationError) || error.kind === "failed") throw error;
      throw fatal(error.fault ?? "script_failed", error.message, { cause: error });
    }
  };
  // The errors of a script are fatal. Only a fault of its thread is retried, and that needs no long wait.
  const maxAttempts = 3;
  return [
    task({
      name: "script",
      maxAttempts,
      description: "Runs a script in JavaScript that computes a value from its input.",
      input: scriptInput,
      ...PASSES_ALL_DIGITS,
      run: async (
        { code, input, largeIntegers, keepIntegers, timeoutMs },
        ctx,
      ): Promise<unknown> => {
        const text = JSON.stringify(exactInput(ctx, input, "input"));
        const choice = largeIntegers ?? (keepIntegers ? "round" : undefined);
        const integers = { all: largeIntegersOf(text, choice), areBigInts: choice === "bigint" };
        const request = { kind: "script", code, input: text, integers, timeoutMs } as const;
        const result = await run(request, timeoutMs, ctx.signal);
        if (integers.areBigInts) return resultReader(ctx, "script")(result);
        return keepIntegers ? withIntegersOf(text, result) : JSON.parse(result);
      },
    }),
    task({
      name: "jq",
      maxAttempts,
      description: "Applies a jq filter to its input.",
      input: jqInput,
      ...PASSES_ALL_DIGITS,
      run: async ({ filter, input, timeoutMs, all }, ctx) => {
        const text = JSON.stringify(exactInput(ctx, input, "input"));
        const request = { kind: "jq", filter, input: text } as const;
        const outputs = resultReader(ctx, "jq")(await run(request, timeoutMs, ctx.signal));
        if (all || !Array.isArray(outputs)) return outputs;
        const list: readonly unknown[] = outputs;
        return list[0] ?? null;
      },
    }),
  ] as const;
}

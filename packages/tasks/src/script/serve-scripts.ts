/** The program of a thread that runs scripts and jq filters; script.ts starts it. */
import { raw } from "jq-wasm";
import { newQuickJSWASMModuleFromVariant, type QuickJSWASMModule } from "quickjs-emscripten-core";

import { Refused, serve } from "../isolation/serve.ts";
import { giveIntegers, type ScriptIntegers } from "./integers.ts";
import { callLocale, LOCALE_PRELUDE } from "./locales.ts";

export type ScriptRequest =
  | {
      readonly kind: "script";
      readonly code: string;
      readonly input: string;
      readonly integers: ScriptIntegers;
      readonly timeoutMs: number;
    }
  | { readonly kind: "jq"; readonly filter: string; readonly input: string };

const SCRIPT_MEGABYTES_MAX = 64;
const STACK_BYTES_MAX = 512 * 1024;
const RETURN_OUTSIDE = "SyntaxError: return not in a function";

let quickjs: Promise<QuickJSWASMModule> | undefined;

/** @returns JSON text: the value of a script, or the list of a filter's outputs */
async function run(request: ScriptRequest): Promise<string> {
  return request.kind === "script" ? runScript(request) : runFilter(request);
}

async function runScript(request: Extract<ScriptRequest, { kind: "script" }>): Promise<string> {
  quickjs ??= newQuickJSWASMModuleFromVariant(import("@jitl/quickjs-wasmfile-release-sync"));
  const module = await quickjs;
  using runtime = module.newRuntime();
  runtime.setMemoryLimit(SCRIPT_MEGABYTES_MAX * 1024 * 1024);
  runtime.setMaxStackSize(STACK_BYTES_MAX);
  using context = runtime.newContext();
  using input = context.newString(request.input);
  context.setProp(context.global, "inputText", input);
  const begun = context.evalCode("globalThis.input = JSON.parse(inputText);");
  context.unwrapResult(begun).dispose();
  const integers = giveIntegers(context, request.integers);
  using locale = context.newFunction("callLocale", (call) =>
    context.newString(callLocale(context.getString(call))),
  );
  context.setProp(context.global, "callLocale", locale);
  context.unwrapResult(context.evalCode(LOCALE_PRELUDE)).dispose();
  // The start of the sandbox does not count: on a busy machine it takes longer than a short limit.
  const deadlineMs = Date.now() + request.timeoutMs;
  let isLate = false;
  runtime.setInterruptHandler(() => (isLate = Date.now() > deadlineMs));
  let result = context.evalCode(request.code, "script.js");
  if (result.error !== undefined) {
    using error = result.error;
    const refusal = refusalOf(context.dump(error), isLate);
    if (refusal.message !== RETURN_OUTSIDE) throw integers.refusal() ?? refusal;
    // Nothing has run yet: the code is meant as the body of a function.
    result = context.evalCode(`(function () {${request.code}\n})()`, "script.js");
  }
  if (result.error !== undefined) {
    using error = result.error;
    throw integers.refusal() ?? refusalOf(context.dump(error), isLate);
  }
  using value = result.value;
  context.setProp(context.global, "output", value);
  return integers.outputJson();
}

/** @param isLate the sandbox has interrupted the script */
function refusalOf(error: unknown, isLate: boolean): Refused {
  return isLate
    ? new Refused("script_failed", "The script took too long.", { detail: "script_timed_out" })
    : new Refused("script_failed", messageOf(error));
}

function messageOf(error: unknown): string {
  if (typeof error !== "object" || error === null) return String(error);
  const { name = "Error", message = "" } = error as { name?: string; message?: string };
  return `${name}: ${message}`;
}

async function runFilter({
  filter,
  input,
}: Extract<ScriptRequest, { kind: "jq" }>): Promise<string> {
  const { stdout, stderr, exitCode } = await raw(input, filter, ["-c"]);
  if (exitCode !== 0) throw new Refused("script_failed", stderr.trim());
  return `[${stdout.split("\n").filter(Boolean).join(",")}]`;
}

serve(run);

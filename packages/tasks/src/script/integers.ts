/** The large integers of a script's input and output. */
import { randomUUID } from "node:crypto";

import type { QuickJSContext } from "quickjs-emscripten-core";

import type { LargeInteger } from "../all-digits.ts";
import { Refused } from "../isolation/serve.ts";

export interface ScriptIntegers {
  readonly all: readonly LargeInteger[];
  /** If not, the script must not read them. */
  readonly areBigInts: boolean;
}

interface GivenIntegers {
  /** The job's error, if the script has read a rounded integer. */
  refusal(): Refused | undefined;
  /** The JSON of the global `output`. @throws Refused */
  outputJson(): string;
}

/** Replaces each integer of `input` with a `bigint`, or with a getter that reports its use. */
const PRELUDE = `((integers, areBigInts, onRead) => {
  delete globalThis.onRead;
  integers.forEach(({ path, digits }, index) => {
    const name = path.pop();
    const holder = path.reduce((outer, key) => outer[key], globalThis);
    const define = (how) => Object.defineProperty(holder, name, { enumerable: true, configurable: true, ...how });
    const set = (value) => void define({ value, writable: true });
    if (areBigInts) set(BigInt(digits));
    else define({ set, get: () => (onRead(index), Number(digits)) });
  });
})`;

/**
 * Call it after the global `input` is set. A script has no effects, so its job fails only if the script really reads a rounded integer.
 * A script that ignores the field, or that reads `inputText`, needs no option.
 */
export function giveIntegers(
  context: QuickJSContext,
  { all, areBigInts }: ScriptIntegers,
): GivenIntegers {
  let read: LargeInteger | undefined;
  if (all.length > 0) {
    using onRead = context.newFunction("onRead", (index) => {
      read ??= all[context.getNumber(index)];
    });
    context.setProp(context.global, "onRead", onRead);
    const call = `${PRELUDE}(${JSON.stringify(all)}, ${areBigInts}, onRead);`;
    context.unwrapResult(context.evalCode(call)).dispose();
  }
  const refusal = (): Refused | undefined => read && refusalOf(read);
  return {
    refusal,
    outputJson: () => {
      const mark = randomUUID();
      const replacer = `(_, value) => typeof value === "bigint" ? "${mark}" + value : value`;
      const code = `JSON.stringify(output, ${areBigInts ? replacer : "undefined"}) ?? "null"`;
      using text = context.unwrapResult(context.evalCode(code));
      // Writing the output reads the integers that the script has passed on.
      const refused = refusal();
      if (refused !== undefined) throw refused;
      const json = context.getString(text);
      return areBigInts ? json.replaceAll(new RegExp(`"${mark}(-?\\d+)"`, "g"), "$1") : json;
    },
  };
}

function refusalOf({ path, digits }: LargeInteger): Refused {
  return new Refused(
    "script_failed",
    `${path.join(".")} is ${digits}, which a JavaScript number would round. Give the script the field largeIntegers: "bigint" to get ` +
      'all digits, or "round" if they do not matter. In a workflow, that is a field of the step.',
  );
}

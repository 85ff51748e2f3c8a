/** The Node APIs that option and payload checks use, with fallbacks for browsers and edge runtimes, whose bundlers cannot import them. */
import type { InspectOptions } from "node:util";

const globals: { readonly process?: Partial<NodeJS.Process> } = globalThis;
const node = globals.process;
const util = nodeUtil();

function nodeUtil() {
  try {
    return node?.getBuiltinModule?.("node:util");
  } catch {
    // Some edge runtimes have a `process` whose methods throw.
    return undefined;
  }
}

export const inspect: (value: unknown, options: InspectOptions) => string =
  util?.inspect ??
  ((value) =>
    typeof value === "bigint" || typeof value === "number"
      ? String(value)
      : (JSON.stringify(value) ?? typeof value));

/** For JSON values. */
export const isDeepStrictEqual: (one: unknown, other: unknown) => boolean =
  util?.isDeepStrictEqual ?? ((one, other) => JSON.stringify(one) === JSON.stringify(other));

const SUBSTITUTES = {
  isDate: (value: unknown): value is Date => value instanceof Date,
  isSet: (value: unknown): boolean => value instanceof Set,
  isMap: (value: unknown): boolean => value instanceof Map,
  isPromise: (value: unknown): boolean => value instanceof Promise,
  isBoxedPrimitive: (value: unknown): boolean =>
    [Boolean, Number, String].some((kind) => value instanceof kind),
};
export const types: typeof SUBSTITUTES = util?.types ?? SUBSTITUTES;

export function emitWarning(message: string, code: string): void {
  // oxlint-disable-next-line no-console -- the only output that all runtimes have
  if (util === undefined) console.warn(`[${code}] ${message}`);
  else node?.emitWarning?.(message, { code });
}

/** @param ifDenied is called where the runtime forbids reading it, as Deno does without `--allow-env` */
export function environmentVariable(name: string, ifDenied?: () => never): string | undefined {
  try {
    return node?.env?.[name];
  } catch {
    return ifDenied?.();
  }
}

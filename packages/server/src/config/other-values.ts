import type { z } from "zod";

import { AppError } from "../base/errors.ts";
import type { Entry } from "./other-keys.ts";

/** Those of Go's `ParseBool` and of YAML 1.1. */
const TRUE = /^(1|t|true|y|yes|on)$/i;
const FALSE = /^(0|f|false|n|no|off)$/i;

/** Values by the keys of other schedulers. It notes which ones are taken, so that a warning can name the rest. */
export class OtherValues {
  readonly #entries: ReadonlyMap<string, Entry>;
  readonly #taken = new Set<string>();

  constructor(entries: ReadonlyMap<string, Entry>) {
    this.#entries = entries;
  }

  /** Looks at an entry without taking it. */
  peek(key: string): Entry | undefined {
    return this.#entries.get(key);
  }

  take(key: string): Entry | undefined {
    this.#taken.add(key);
    return this.#entries.get(key);
  }

  /** @returns undefined for an empty value, too */
  text(key: string): string | undefined {
    return this.take(key)?.read() || undefined;
  }

  /** @throws AppError invalid_config */
  flag(key: string): boolean | undefined {
    const text = this.text(key)?.trim();
    if (text === undefined) return undefined;
    return (
      TRUE.test(text) || (FALSE.test(text) ? false : this.refuse(key, "must be true or false"))
    );
  }

  /** @throws AppError invalid_config */
  parsed<Value>(key: string, schema: z.ZodType<Value>): Value | undefined {
    const text = this.text(key);
    if (text === undefined) return undefined;
    const { success, data, error } = schema.safeParse(text);
    return success ? data : this.refuse(key, error.issues[0]?.message ?? "is invalid");
  }

  /** Not for secrets: the message shows the value. */
  refuse(key: string, rule: string): never {
    throw new AppError("invalid_config", `Invalid settings. ${this.#problem(key, rule)}`);
  }

  isTaken(key: string): boolean {
    return this.#taken.has(key);
  }

  /** By key. */
  get untaken(): readonly (readonly [string, Entry])[] {
    return [...this.#entries].filter(([key]) => !this.#taken.has(key));
  }

  #problem(key: string, rule: string): string {
    const entry = this.#entries.get(key);
    return `${entry?.from ?? key}: ${rule}, got ${JSON.stringify(entry?.read())}`;
  }
}

/**
 * A bounded cache of the compiled schemas of one thread. It compiles and checks within time limits, and returns what was finished in
 * time.
 */
import { withinTime } from "../../../base/time/within-time.ts";
import { compileSchema, type InputSchema, type SchemaInput, type Verdict } from "./input-schema.ts";

/** Checking one input against its schema. An ordinary check of the largest input takes a tenth of this. */
export const INPUT_CHECK_MS_MAX = 200;
/** Compiling the schemas and checking the inputs of one call. */
export const INPUT_CHECKS_MS_MAX = 2_000;

/** Characters of the schemas that are kept; a compiled one takes about ten times its text. */
const KEPT_CHARACTERS_MAX = 4 * 1024 * 1024;
const KEPT_MAX = 1_000;

export class InputSchemas {
  readonly #byText = new Map<string, InputSchema>();
  #characters = 0;

  /** A schema that was compiled before. */
  known(text: string): InputSchema | undefined {
    return this.#byText.get(text);
  }

  /** Compiles those of the schemas that are not known, in their order, up to the time limit. Returns how many. */
  compileWithin(timeoutMs: number, texts: readonly string[]): number {
    const missing = [...new Set(texts)].filter((text) => !this.#byText.has(text));
    if (missing.length === 0) return 0;
    const compiled: (readonly [string, InputSchema])[] = [];
    withinTime(timeoutMs, () => {
      for (const text of missing) compiled.push([text, compileSchema(text)]);
    });
    // The time limit can interrupt the callback at any point. So the cache is changed only afterwards, and stays consistent.
    for (const [text, schema] of compiled) this.#keep(text, schema);
    return compiled.length;
  }

  #keep(text: string, schema: InputSchema): void {
    this.#byText.set(text, schema);
    this.#characters += text.length;
    for (const oldest of this.#byText.keys()) {
      if (this.#byText.size <= KEPT_MAX && this.#characters <= KEPT_CHARACTERS_MAX) break;
      this.#byText.delete(oldest);
      this.#characters -= oldest.length;
    }
  }

  /** The verdicts of the first inputs: up to the time limit, or up to one whose schema is not compiled. */
  checkWithin(timeoutMs: number, inputs: readonly SchemaInput[]): Verdict[] {
    const verdicts: Verdict[] = [];
    withinTime(timeoutMs, () => {
      for (const given of inputs) {
        const schema = this.#byText.get(given.schema);
        if (schema === undefined) return;
        verdicts.push(schema.check(given));
      }
    });
    return verdicts;
  }
}

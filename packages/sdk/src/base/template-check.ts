/** Detects references and values that JavaScript has mangled before they reached a step of `workflow()`, as in `reference + 1`. */
import { ADDED, COMPUTE, isReference, MARKED, withoutMarks } from "../workflows/reference.ts";
import { BatonError } from "./errors.ts";
import { shown } from "./shown.ts";

const REFERENCE = /\$\{(?:"(?:[^"\\]|\\.)*"|[^}])*\}/g;
const REFERENCE_OR_QUOTED = new RegExp(
  String.raw`${REFERENCE.source}|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'`,
  "g",
);
/** What is left of a sum without its references: nothing, or numbers. */
const NUMBERS = /^(?:-?(?:0|[1-9]\d*)(?:\.\d+)?)?$/;
/** The built-in classes that JSON turns into `{}`, or into an object of indexes. */
const NO_JSON =
  /^\[object (?:(?:Weak)?(?:Map|Set)|RegExp|Promise|\w+Array|ArrayBuffer|\w*Generator|.* Iterator)\]$/;

/** The checks of one workflow. */
export class TemplateCheck {
  /** The references that JavaScript converted to strings. */
  readonly converted = new Set<string>();
  readonly #used = new Set<string>();
  readonly #workflow: string;

  constructor(workflow: string) {
    this.#workflow = workflow;
  }

  /** @throws BatonError invalid_argument */
  check(field: string, value: unknown, parents: readonly unknown[] = []): void {
    if (typeof value === "string") return this.#checkText(field, value);
    // Throws when the reference is out of its scope.
    if (isReference(value)) return void value.toJSON();
    // `NaN` is what arithmetic makes of a reference. `jsonText` refuses an infinity later.
    if (!isJson(value)) throw fault(field, `must be JSON, got ${shown(value)}`);
    // `jsonText` reports cycles.
    if (typeof value !== "object" || value === null || parents.includes(value)) return;
    if ("toJSON" in value && typeof value.toJSON === "function") {
      return this.check(field, Reflect.apply(value.toJSON, value, []), [...parents, value]);
    }
    for (const [key, member] of Object.entries(value)) {
      if (key.includes(MARKED)) {
        throw fault(
          field,
          `has a reference as a key, which is not filled in: ${withoutMarks(key)}. ${COMPUTE}`,
        );
      }
      const below = Array.isArray(value) ? `${field}[${key}]` : `${field}.${key}`;
      this.check(below, member, [...parents, value]);
    }
  }

  /** Checks a condition, and removes the `${}` around its references. @throws BatonError invalid_argument */
  condition(field: string, given: unknown): string {
    const condition = isReference(given) ? given.toJSON() : given;
    if (typeof condition !== "string") {
      const example = 'text`${input.kind} == "a"`';
      throw fault(field, `must be a condition such as ${example}, got ${shown(condition)}`);
    }
    this.check(field, condition);
    return withoutMarks(condition).replace(
      REFERENCE_OR_QUOTED,
      (found, at: number, whole: string) => {
        if (found.startsWith("$")) return found.slice(2, -1);
        if (!whole.includes("}", at)) return found;
        if (!/(?<!\$)\$\{/.test(found)) return found.replaceAll("$${", "${");
        throw fault(
          field,
          'has a reference inside quotes, which is not filled in. Remove the quotes, as in text`${input.kind} == "a"`; join strings in a flow.pass first',
        );
      },
    );
  }

  /**
   * Refuses a reference that was converted to a string which no step uses. That happens with `==`, `table[reference]` and string functions,
   * and would give every run the same result.
   *
   * @throws BatonError invalid_argument
   */
  refuseUnused(): void {
    for (const found of this.converted) {
      if (this.#used.has(found)) continue;
      throw new BatonError(
        "invalid_argument",
        `workflow "${this.#workflow}": ${found.slice(2, -1)} was converted to a string that no step uses, as by == or table[…]; it has no value until the workflow runs. Compare in a condition or flow.switch. ${COMPUTE}`,
      );
    }
  }

  #checkText(field: string, marked: string): void {
    const text = withoutMarks(marked);
    if (text.includes(encodeURIComponent(MARKED.slice(1)))) {
      throw fault(field, `has a URL-encoded reference, which is not filled in. ${COMPUTE}`);
    }
    for (const found of text.match(REFERENCE) ?? []) this.#used.add(found);
    // `+` converts its operands in the same way for a sum and for a concatenation. A template literal can express each concatenation.
    const references = marked.match(REFERENCE) ?? [];
    const isSum =
      references.length > 0 &&
      marked !== references[0] &&
      references.every((found) => found.startsWith(ADDED)) &&
      marked.split(REFERENCE).every((part) => NUMBERS.test(part));
    if (!isSum) return;
    throw fault(
      field,
      `adds to a reference, which gives the string ${shown(text)}. Join strings with text\`…\`. ${COMPUTE}`,
    );
  }
}

function isJson(value: unknown): boolean {
  if (typeof value === "number") return !Number.isNaN(value);
  if (typeof value !== "object") return !["function", "symbol", "bigint"].includes(typeof value);
  if (value === null) return true;
  // `instanceof` would fail under test runners that use another realm, so the tag is compared.
  const tag = Object.prototype.toString.call(value);
  if (tag === "[object Date]") return !Number.isNaN(Number(value));
  return "toJSON" in value || !NO_JSON.test(tag);
}

function fault(field: string, problem: string): BatonError {
  return new BatonError("invalid_argument", `${field} ${problem}`, { field });
}

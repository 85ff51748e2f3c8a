/**
 * References into the data of a run, by property access: `check.output.items[0].id` is the text `${check.output.items[0].id}`,
 * which the server replaces by the value when the step starts. An operation that needs the value earlier throws.
 */
import { BatonError } from "../base/errors.ts";
import { shown } from "../base/shown.ts";

/** Carries the type of what a reference stands for. It exists for the compiler only. */
declare const VALUE: unique symbol;

/** Anything that stands for a value of this type. */
export interface ReferenceTo<out Value> {
  readonly [VALUE]: Value;
}

/** A place in the data of a run. Its properties are references too. */
export type Reference<Value> = ReferenceTo<unknown extends Value ? never : Value> &
  (unknown extends Value ? UnknownMembers : Members<NonNullable<Value>>);

type Members<Value> = Value extends readonly (infer Item)[]
  ? { readonly [index: number]: Reference<Item>; readonly length: Reference<number> }
  : Value extends object
    ? { readonly [Key in keyof Value]-?: Reference<Value[Key]> }
    : unknown;

/** If the type of a value is unknown, a reference may name any property of it. */
interface UnknownMembers {
  readonly [name: string]: Reference<unknown>;
}

/** A value that may have references in place of any of its parts. */
export type Template<Value> = unknown extends Value ? unknown : ReferenceTo<Value> | Parts<Value>;

type Parts<Value> = Value extends string | number | boolean | null | undefined
  ? Value
  : Value extends readonly (infer Item)[]
    ? readonly Template<Item>[]
    : { readonly [Key in keyof Value]: Template<Value[Key]> };

/** What is known of a reference while its workflow is built. */
export interface ReferenceFacts {
  /** Collects the references that JavaScript converted to strings. */
  readonly converted: Set<string>;
  /** JSON Schema of its value. */
  readonly schema?: unknown;
  /** Set for `item` and `index`: whether an inner `each` currently shadows these names. */
  readonly isShadowed?: (() => boolean) | undefined;
}

const NAME = /^[A-Za-z_][\w-]*$/;
const SCALAR_TYPES: readonly unknown[] = ["string", "number", "integer", "boolean"];
/** Marks references, so that another copy of this package recognises them too. */
const REFERENCE = Symbol.for("@baton/sdk reference");
/**
 * The prefix of a reference that has been converted to a string. Without the mark U+FEFF, a dollar sign before the reference would look
 * like the escape `$${`. The server reads the mark as white space.
 */
export const MARKED = "${\uFEFF";
/** The prefix of a reference that `+` has converted and that may not be a string. A template literal gives only {@link MARKED}. */
export const ADDED = `${MARKED}\uFEFF`;

/** Removes the marks from references. Dollar signs directly before a reference are quoted, so that they do not escape it. */
export function withoutMarks(written: string): string {
  return written.replace(/(?<!\$)(\$*)\$\{\uFEFF+/g, (_found, signs: string) =>
    signs === "" ? "${" : `\${'${signs}'}\${`,
  );
}

/** @param place the path of the value without `${}`, such as `check.output` */
export function referenceTo<Value>(place: string, facts: ReferenceFacts): Reference<Value> {
  const type = memberOf(facts.schema, "type");
  const write = (): string => {
    if (facts.isShadowed?.() !== true) return `\${${place}}`;
    throw new BatonError(
      "invalid_argument",
      `cannot use ${place} of an outer each inside an inner one; give it to flow.pass, and use that step's output`,
    );
  };
  const convert = (hint?: string): string => {
    if (hint === "number") refuse(`use ${place} as a number`, `Compare in a condition. ${COMPUTE}`);
    const written = write();
    facts.converted.add(written);
    // Only `+` and `==` give the hint "default"; all other conversions ask for a string.
    return (hint === "default" && type !== "string" ? ADDED : MARKED) + written.slice(2);
  };
  const member = (name: string): unknown => {
    if (name.includes("${")) refuse(`use a reference as a key of ${place}`, COMPUTE);
    if (SCALAR_TYPES.includes(type) && name === "length") {
      refuse(`read length of ${place}, which is a ${String(type)}`, COMPUTE);
    }
    const isIndex = /^\d+$/.test(name);
    const key = NAME.test(name) ? `.${name}` : `[${isIndex ? name : JSON.stringify(name)}]`;
    return referenceTo(place + key, { ...facts, schema: memberSchema(facts.schema, name) });
  };
  const test = () => refuse(`test for a field of ${place}`, "Compare it with null in a condition.");
  const change = () => refuse(`change ${place}`, "Build a new object, or use flow.set.");
  const traps: ProxyHandler<object> = {
    get: (_target, name) => {
      if (name === REFERENCE) return true;
      if (name === "toJSON") return write;
      if (name === Symbol.toPrimitive || name === "toString") return convert;
      if (name === Symbol.iterator || name === Symbol.asyncIterator) {
        return () => refuse(`iterate over ${place}`, "Use flow.each or flow.eachSteps.");
      }
      return typeof name === "symbol" ? undefined : member(name);
    },
    // `await` calls `then`.
    apply: () =>
      place.endsWith(".then")
        ? refuse(`await ${place.slice(0, -".then".length)}`, "Pass it to the step that needs it.")
        : refuse(`call ${place}`, COMPUTE),
    ownKeys: () => refuse(`list the fields of ${place}`, "Name each field, or pass it whole."),
    has: (_target, name) => typeof name === "string" && test(),
    getOwnPropertyDescriptor: (_target, name) => (typeof name === "string" ? test() : undefined),
    set: change,
    defineProperty: change,
    deleteProperty: change,
  };
  // The target is a function, because only then can a proxy trap calls. Only the server sees the value, so its type is asserted.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return new Proxy<object>(() => undefined, traps) as Reference<Value>;
}

/** Tells whether a value was made by {@link referenceTo}. */
export function isReference(value: unknown): value is { toJSON(): string } {
  return typeof value === "function" && Reflect.get(value, REFERENCE) === true;
}

/**
 * A text with references in it, for inputs and conditions.
 *
 * @example text`${check.output.total} > 100`
 * @throws BatonError invalid_argument: a value that has no text, such as undefined
 */
export function text(
  texts: TemplateStringsArray,
  ...values: readonly (ReferenceTo<unknown> | string | number | boolean | null)[]
): string {
  const parts = texts.map((before, index) => {
    if (index === values.length) return before;
    const value: unknown = values[index];
    if (isReference(value)) return before + MARKED + value.toJSON().slice(2);
    const written = String(value);
    if (value !== undefined && !written.startsWith("[object ")) return before + written;
    throw new BatonError(
      "invalid_argument",
      `text takes references, strings, numbers, booleans and null, got ${shown(value)}`,
    );
  });
  return parts.join("");
}

/** What to do instead of computing with a reference. */
export const COMPUTE = "Compute in a task, flow.script or flow.jq.";

function refuse(operation: string, advice: string): never {
  throw new BatonError(
    "invalid_argument",
    `cannot ${operation}: it is a reference, which has no value until the workflow runs. ${advice}`,
  );
}

function memberSchema(schema: unknown, name: string): unknown {
  if (memberOf(schema, "type") !== "array") return memberOf(memberOf(schema, "properties"), name);
  return name === "length" ? { type: "integer" } : memberOf(schema, "items");
}

function memberOf(value: unknown, name: string): unknown {
  return Object.getOwnPropertyDescriptor(Object(value), name)?.value;
}

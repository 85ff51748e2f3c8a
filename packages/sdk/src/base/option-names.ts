import { BatonError } from "./errors.ts";
import { shown } from "./shown.ts";

/**
 * Refuses options that do not exist, so that a misspelt one is not silently ignored. An option that is `undefined`
 * counts as absent.
 *
 * @param known the names of all options
 * @param readOnly fields of a view that are ignored, so that the view can be changed and saved
 * @throws BatonError invalid_argument that names the option
 */
export function checkOptionNames(
  options: object,
  known: readonly string[],
  readOnly: readonly string[] = [],
): void {
  const [name] = unknownNames(options, known, readOnly);
  if (name !== undefined) throw refusal(name, known);
}

function unknownNames(
  options: object,
  known: readonly string[],
  readOnly: readonly string[],
): readonly string[] {
  if (typeof options !== "object" || options === null) {
    throw new BatonError("invalid_argument", `options must be an object, got ${shown(options)}`);
  }
  return Object.keys(options).filter(
    (name) =>
      !known.includes(name) && !readOnly.includes(name) && Reflect.get(options, name) !== undefined,
  );
}

function refusal(name: string, known: readonly string[]): BatonError {
  return new BatonError("invalid_argument", unknownText(name, known), { option: name });
}

function unknownText(name: string, known: readonly string[]): string {
  return known.includes(`${name}Ms`)
    ? `unknown option "${name}"; for milliseconds, use ${name}Ms`
    : `unknown option "${name}"; options are ${known.join(", ")}`;
}

/** At most one letter is added, missing, replaced, or swapped with the next. */
export function isOneEditApart(one: string, other: string): boolean {
  let at = 0;
  while (at < one.length && one[at] === other[at]) at += 1;
  const [a, b] = [one.slice(at), other.slice(at)];
  const swapped = `${a.charAt(1)}${a.charAt(0)}${a.slice(2)}`;
  return a.slice(1) === b || a === b.slice(1) || a.slice(1) === b.slice(1) || swapped === b;
}

/** The name of a duration option without its unit, such as `delay` for `delayMs`. */
export type Alias<Name> = Name extends `${infer Stem}Ms` ? Stem : never;

/**
 * The names of an interface's members, all of them: a new member that is forgotten here does not compile.
 *
 * @param names each with `true`, or with its row of an option table
 */
export function optionNames<Options>(
  names: Readonly<Record<Exclude<keyof Options, Alias<keyof Options>>, true | object>>,
): string[] {
  return Object.keys(names);
}

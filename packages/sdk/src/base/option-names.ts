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
  if (typeof options !== "object" || options === null) {
    throw new BatonError("invalid_argument", `options must be an object, got ${shown(options)}`);
  }
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || known.includes(name) || readOnly.includes(name)) continue;
    throw new BatonError(
      "invalid_argument",
      `unknown option "${name}"; options are ${known.join(", ")}`,
      { option: name },
    );
  }
}

/** `delay` beside `delayMs`. */
type Alias<Name> = Name extends `${infer Stem}Ms` ? Stem : never;

/** The names of an interface's members, all of them: a new member that is forgotten here does not compile. */
export function optionNames<Options>(
  names: Readonly<Record<Exclude<keyof Options, Alias<keyof Options>>, true>>,
): string[] {
  return Object.keys(names);
}

/** The checks of names that all modules share. */
import { cutText, storableText } from "./cut-text.ts";
import { NAME_CHARACTERS_MAX } from "./limits.ts";

/** Something wrong with a spec: which field, what was expected, what came. */
export interface SpecProblem {
  readonly field: string;
  readonly message: string;
}

/** A problem whose words continue the name of its field. */
export function problemAt(field: string, problem: string): SpecProblem {
  return { field, message: `${field} ${problem}`.trimStart() };
}

/** Text that names something: letters, digits and `_ - . : /`, beginning with a letter or digit. */
const NAME = /^[A-Za-z0-9][A-Za-z0-9_.:/-]*$/;

/** Problem with a name, or undefined. */
export function checkName(field: string, name: string): SpecProblem | undefined {
  if (name.length <= NAME_CHARACTERS_MAX && NAME.test(name)) return undefined;
  return {
    field,
    message:
      `${field} must be 1 to ${NAME_CHARACTERS_MAX} letters, digits or _ - . : / and begin with a letter or digit, ` +
      `got ${show(name)}`,
  };
}

/**
 * Tasks and workflows are also named by people and by other systems, as `Charge card (EU)`. A star ends patterns of names, `${`
 * begins a reference, and a dash an option.
 */
const WORK_NAME =
  /^(?!-|.*\$\{)(?=.*[\p{L}\p{N}])[^\p{C}\p{Z}*](?:[^\p{C}\p{Zl}\p{Zp}*]*[^\p{C}\p{Z}*])?$/u;

/** Problem with the name of a task or a workflow, or undefined. */
export function checkWorkName(field: string, name: string): SpecProblem | undefined {
  if (name.length <= NAME_CHARACTERS_MAX && WORK_NAME.test(name)) return undefined;
  return {
    field,
    message:
      `${field} must be 1 to ${NAME_CHARACTERS_MAX} characters with a letter or digit, ` +
      `without * and \${, a dash at its beginning and spaces at its ends, got ${show(name)}`,
  };
}

/** Problem with a free text that is stored as `text`, or undefined. */
export function checkText(
  field: string,
  text: string | undefined,
  charactersMax: number,
): SpecProblem | undefined {
  if (text === undefined || (text.length <= charactersMax && text === storableText(text)))
    return undefined;
  return {
    field,
    message: `${field} must be at most ${charactersMax} characters, without NUL and halves of surrogate pairs, got ${show(text)}`,
  };
}

/** No control characters and no half surrogates: PostgreSQL and people can both read it. */
export function isPlain(text: string): boolean {
  return !/[\u0000-\u001f\u007f]/.test(text) && text.isWellFormed();
}

/** A value for a message. */
export function show(value: string | number): string {
  if (typeof value === "number") return String(value);
  const text = JSON.stringify(value);
  return text.length <= 80 ? text : `${cutText(text, 78)} (${value.length} characters)`;
}

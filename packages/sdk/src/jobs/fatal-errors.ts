/** The option `fatal`: errors that count like `Fatal`, because they say that nothing has happened and that a retry is of no use. */
import { refuse } from "../base/errors.ts";
import { shown } from "../base/shown.ts";

type ErrorClass = abstract new (...parameters: never[]) => object;

/** Classes of errors, or a predicate. */
export type FatalErrors = readonly ErrorClass[] | ErrorClass | ((error: unknown) => boolean);

/** @throws BatonError invalid_argument */
export function checkFatal(fatal: unknown): void {
  const isValid = Array.isArray(fatal) ? fatal.every(isClass) : typeof fatal === "function";
  if (fatal !== undefined && (!isValid || isAsync(fatal)))
    refuse(
      `fatal must be a list of error classes, or a synchronous function (error) => boolean, got ${shown(fatal)}`,
    );
}

/** Whether an error was declared fatal. A predicate matches only by returning true. If it throws, the step stays in doubt. */
export function isFatal(
  error: unknown,
  ...declared: readonly (FatalErrors | undefined)[]
): boolean {
  return declared.flat().some((one) => {
    try {
      const answer: unknown = isClass(one)
        ? error instanceof one
        : one && Reflect.apply(one, undefined, [error]);
      return answer === true;
    } catch {
      return false;
    }
  });
}

function isAsync(one: unknown): boolean {
  return Object.prototype.toString.call(one) === "[object AsyncFunction]";
}

function isClass(one: unknown): one is ErrorClass {
  return typeof one === "function" && (one === Error || one.prototype instanceof Error);
}

import type { SpecProblem } from "../../../base/names.ts";

/** Checks a count or a duration of a limit, if it is given. */
export function checkWhole(
  field: string,
  value: number | undefined,
  most: number,
  hint = "",
): SpecProblem | undefined {
  if (value === undefined) return undefined;
  if (Number.isInteger(value) && value >= 1 && value <= most) return undefined;
  return {
    field,
    message: `${field} must be a whole number from 1 to ${most}, got ${value}${hint}`,
  };
}

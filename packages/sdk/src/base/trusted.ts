/** The user's code states the type of a value, such as the result of a step; it is trusted, not checked. */
export function trusted(value: unknown): never {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- See above.
  return value as never;
}

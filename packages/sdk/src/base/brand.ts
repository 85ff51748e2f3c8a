/**
 * Makes `instanceof` hold across copies of this package in one process, as when `baton worker` loads a bundled file of tasks.
 * Subclasses without a brand of their own keep the ordinary check.
 *
 * @param name spelt out, because minifiers rename classes
 */
export function brand(branded: { readonly prototype: object }, name: string): void {
  const mark = Symbol.for(`@baton/sdk class ${name}`);
  Object.defineProperty(branded.prototype, mark, { value: true });
  Object.defineProperty(branded, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      if (this !== branded) return Function.prototype[Symbol.hasInstance].call(this, value);
      return typeof value === "object" && value !== null && mark in value;
    },
  });
}

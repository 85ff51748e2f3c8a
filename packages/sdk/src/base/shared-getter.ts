import { trusted } from "./trusted.ts";

/**
 * Adds an enumerable getter to short-lived objects. V8 allocates the getter of an object literal in the old generation, so all that it
 * closes over survives until a full collection. This getter is shared instead, and calls a closure that is stored in each object.
 */
export function sharedGetter<Name extends string>(
  name: Name,
): <Target extends object, Value>(
  target: Target,
  read: () => Value,
) => Target & Readonly<Record<Name, Value>> {
  const key = Symbol(name);
  const getter: PropertyDescriptor = {
    enumerable: true,
    configurable: true,
    get(this: { readonly [key]: () => unknown }) {
      return this[key]();
    },
  };
  return (target, read) =>
    trusted(Object.defineProperty(Object.assign(target, { [key]: read }), name, getter));
}

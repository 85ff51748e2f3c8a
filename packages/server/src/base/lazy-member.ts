/**
 * Members that are computed when they are read, for objects that the server makes thousands of times a second.
 *
 * A getter in an object literal is a new function for each object, and V8 stores such a getter in its old generation. Everything that the getter
 * refers to then survives until the next full collection. The getters here are shared, and find the object's own function under a symbol.
 */

/** Gives an object its own function for the member. The member is enumerable, and is computed again at each read. */
export type DefineLazy = (target: object, compute: () => unknown) => void;

/** Call it once for each name, and keep the result. */
export function lazyMember(name: string): DefineLazy {
  const slot = Symbol(name);
  const member = {
    enumerable: true,
    configurable: true,
    get(this: Readonly<Record<symbol, () => unknown>>): unknown {
      return this[slot]?.();
    },
  };
  return (target, compute) => {
    Object.defineProperty(target, slot, { value: compute, configurable: true });
    Object.defineProperty(target, name, member);
  };
}

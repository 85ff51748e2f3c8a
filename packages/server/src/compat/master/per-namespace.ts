import type { Operations } from "../../app/operations.ts";

/** Keeps one value for each caller and namespace, whose operations are always the same object. */
export function perNamespace<Value>(
  create: (operations: Operations) => Value,
): (operations: Operations) => Value {
  const values = new WeakMap<Operations, Value>();
  return (operations) => {
    const value = values.get(operations) ?? create(operations);
    values.set(operations, value);
    return value;
  };
}

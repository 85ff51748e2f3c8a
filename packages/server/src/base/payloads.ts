/** Which fields of a view hold users' data, and what callers without `payloads:read` get in their place. */
import assert from "node:assert/strict";

import type { Caller } from "./scope.ts";

/** Has the shape of the view. A function replaces its field, and must keep its type. That of a list applies to each item. */
export type Payloads<View> = View extends readonly (infer Item)[]
  ? Payloads<NonNullable<Item>>
  : {
      readonly [Name in keyof View]?:
        | ((value: NonNullable<View[Name]>, caller: Caller, view: View) => View[Name])
        | (NonNullable<View[Name]> extends object ? Payloads<NonNullable<View[Name]>> : never);
    };

/** For optional fields. */
export function omitted(): undefined {
  return undefined;
}

/** For required fields of JSON text. */
export function nullText(): string {
  return "null";
}

/** Copies a view without its payloads. */
export function withoutPayloads(view: unknown, payloads: unknown, caller: Caller): unknown {
  if (view === undefined || view === null) return view;
  if (Array.isArray(view)) return view.map((item) => withoutPayloads(item, payloads, caller));
  assert(typeof view === "object" && typeof payloads === "object" && payloads !== null);
  const copy: Record<string, unknown> = { ...view };
  for (const [name, inner] of Object.entries<unknown>({ ...payloads })) {
    const value = copy[name];
    if (value === undefined || value === null) continue;
    copy[name] =
      typeof inner === "function"
        ? Reflect.apply(inner, undefined, [value, caller, view])
        : withoutPayloads(value, inner, caller);
  }
  return copy;
}

/** Turns TypeScript types into plain descriptions, which outlive the compiler's process. */
import { SignatureKind, SymbolFlags, TypeFlags, type Checker, type Type } from "typescript/sync";

import { present } from "../../scripts/type-checker.ts";

export type Shape =
  | { readonly kind: "constant"; readonly value: unknown }
  | { readonly kind: "string" | "number" | "date" | "bytes" | "database" | "statement" }
  | { readonly kind: "union" | "tuple"; readonly members: readonly Lazy[] }
  | { readonly kind: "array" | "set" | "promise" | "function" | "record"; readonly of: Lazy }
  | { readonly kind: "map"; readonly key: Lazy; readonly of: Lazy }
  | { readonly kind: "object"; readonly fields: ReadonlyMap<string, Lazy> };

/** A type can contain itself, so a member's shape is filled in after the member has been referred to. */
export interface Lazy {
  shape: Shape;
}

const UNDEFINED: Shape = { kind: "constant", value: undefined };
const BY_NAME: Readonly<Record<string, Shape>> = {
  Date: { kind: "date" },
  Buffer: { kind: "bytes" },
  Uint8Array: { kind: "bytes" },
  Db: { kind: "database" },
  Database: { kind: "database" },
  Transaction: { kind: "database" },
  Client: { kind: "database" },
  Statement: { kind: "statement" },
  AbortSignal: { kind: "constant", value: new AbortController().signal },
};

export class Shapes {
  readonly #checker: Checker;
  readonly #known = new Map<number, Lazy>();

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  of(type: Type | undefined): Lazy {
    const { id } = present(type);
    let lazy = this.#known.get(id);
    if (lazy === undefined) {
      lazy = { shape: UNDEFINED };
      this.#known.set(id, lazy);
      lazy.shape = this.#describe(present(type));
    }
    return lazy;
  }

  #describe(type: Type): Shape {
    if (type.isLiteralType()) return { kind: "constant", value: type.value };
    if (type.isUnionType())
      return { kind: "union", members: type.getTypes().map((one) => this.of(one)) };
    if (type.flags & TypeFlags.StringLike) return { kind: "string" };
    if (type.flags & TypeFlags.Number) return { kind: "number" };
    if (type.flags & TypeFlags.Null) return { kind: "constant", value: null };
    if (type.flags & (TypeFlags.Undefined | TypeFlags.Void | TypeFlags.Never)) return UNDEFINED;
    if (type.isObjectType() || type.isIntersectionType()) return this.#describeObject(type);
    const constraint = type.isTypeParameter() && this.#checker.getBaseConstraintOfType(type);
    return constraint ? this.#describe(constraint) : { kind: "constant", value: {} };
  }

  #describeObject(type: Type): Shape {
    const checker = this.#checker;
    const symbol = type.getSymbol();
    const name = symbol?.name ?? "";
    if (Object.hasOwn(BY_NAME, name)) return present(BY_NAME[name]);
    const parameters = type.isTypeReference() ? checker.getTypeArguments(type) : [];
    const parameter = (index: number): Lazy => this.of(parameters[index]);
    if (checker.isTupleType(type))
      return { kind: "tuple", members: parameters.map((one) => this.of(one)) };
    if (/^((Readonly)?Array|Iterable)$/.test(name)) return { kind: "array", of: parameter(0) };
    if (/^(Readonly)?Set$/.test(name)) return { kind: "set", of: parameter(0) };
    if (/^(Readonly)?Map$/.test(name)) return { kind: "map", key: parameter(0), of: parameter(1) };
    if (name === "Promise") return { kind: "promise", of: parameter(0) };
    // The classes of libraries have thousands of members, and no statement depends on them.
    const isNamed = symbol && symbol.flags & (SymbolFlags.Class | SymbolFlags.Interface);
    if (isNamed && symbol.declarations.some(({ path }) => path.includes("/node_modules/")))
      return UNDEFINED;
    const [call] = checker.getSignaturesOfType(type, SignatureKind.Call);
    if (call) return { kind: "function", of: this.of(checker.getReturnTypeOfSignature(call)) };
    const properties = checker.getPropertiesOfType(type).filter((one) => !/^__[@#]/.test(one.name));
    const [index] = checker.getIndexInfosOfType(type);
    if (index && properties.length === 0) return { kind: "record", of: this.of(index.valueType) };
    return {
      kind: "object",
      fields: new Map(properties.map((one) => [one.name, this.of(checker.getTypeOfSymbol(one))])),
    };
  }
}

/**
 * What the packages export, as the type checker sees it. Exported types are recorded once and referred to by name, and those of
 * libraries only by name. All others are written out where they are used, so they can be renamed and moved.
 */
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { isParameterDeclaration } from "typescript/ast/is";
import {
  NodeBuilderFlags,
  SignatureKind,
  SymbolFlags,
  type Checker,
  type Signature,
  type Symbol as TypeSymbol,
  type Type,
  type UnionOrIntersectionType,
} from "typescript/sync";

import { entryPointsOf, extractTree, LAST_RELEASE } from "../revisions.ts";
import { present, withChecker } from "../type-checker.ts";
import { linkPackages } from "../working-copy.ts";
import { ALWAYS, REQUIRED, Surface } from "./surface.ts";

/** The declarations of all entry points of a tree. */
export function declarationSurface(root: string): Surface {
  const entries = entryPointsOf(root);
  return withChecker(root, [...entries.values()], (checker, moduleOf) => {
    const surface = new Surface();
    const exported = new Map<TypeSymbol, Surface>();
    for (const [specifier, file] of entries) {
      const module = moduleOf(file);
      for (const name of checker.getExportsOfModule(module)) {
        const symbol = name.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(name) : name;
        const item = surface.item(specifier).item(name.name);
        if (!exported.has(symbol)) exported.set(symbol, item);
      }
      // `export type` of a class or constant keeps its declaration and loses its value.
      for (const value of checker.getPropertiesOfType(present(checker.getTypeOfSymbol(module)))) {
        surface.item(specifier).item(value.name).add("value");
      }
    }
    new Declarations(checker, exported).describeAll();
    return surface;
  });
}

/**
 * The declarations of the last release, read from its sources with today's compiler and libraries. Its snapshot was made with older ones,
 * so a comparison with that would report their changes as Baton's.
 */
export async function releasedDeclarations(root: string): Promise<Surface> {
  await using tree = await mkdtempDisposable(join(tmpdir(), "baton-released-"));
  await extractTree(root, LAST_RELEASE.commit, tree.path);
  linkPackages(root, tree.path);
  return declarationSurface(tree.path);
}

/**
 * A declaration is described only under the first entry point that exports it. So a name that was declared in its own entry point, and has
 * become a re-export, would seem to have lost everything. This gives such names the description of the first entry point with that name.
 */
export function withReexportsOf(before: Surface, now: Surface): Surface {
  const isDescribed = ({ facts, items }: Surface): boolean =>
    items.size > 0 || facts.difference(new Set(["value"])).size > 0;
  const copy = Surface.parse(now.lines());
  const entries = [...now.items.values()];
  for (const [specifier, entry] of copy.items) {
    for (const [name, item] of entry.items) {
      const former = before.items.get(specifier)?.items.get(name);
      if (former === undefined || !isDescribed(former) || isDescribed(item)) continue;
      const first = entries.flatMap(({ items }) => items.get(name) ?? []).find(isDescribed);
      entry.items.set(name, first ?? item);
    }
  }
  return copy;
}

/** Where a type is used. */
interface Use {
  readonly item: Surface;
  /** The user's program makes the value. */
  readonly isInput: boolean;
  /** The types that are being written out around this one. */
  readonly within: readonly Type[];
}

/** A program gets these from the SDK, and can only hand them back. */
const HANDED_BACK: ReadonlySet<string> = new Set(["WorkflowContext"]);

class Declarations {
  readonly #checker: Checker;
  readonly #exported: ReadonlyMap<TypeSymbol, Surface>;
  readonly #inputs = new Set<TypeSymbol>();
  readonly #outputs = new Set<TypeSymbol>();

  constructor(checker: Checker, exported: ReadonlyMap<TypeSymbol, Surface>) {
    this.#checker = checker;
    this.#exported = exported;
  }

  /** Starts from the values, because their signatures tell which types are inputs. */
  describeAll(): void {
    const symbols = [...this.#exported.keys()];
    for (const symbol of symbols) if (symbol.flags & SymbolFlags.Value) this.#export(symbol, false);
    for (const symbol of symbols) if (!this.#inputs.has(symbol)) this.#export(symbol, false);
  }

  #export(symbol: TypeSymbol, isInput: boolean): void {
    const seen = isInput ? this.#inputs : this.#outputs;
    if (seen.has(symbol)) return;
    seen.add(symbol);
    const item = present(this.#exported.get(symbol));
    const isType = (symbol.flags & SymbolFlags.Type) !== 0;
    const type = isType ? this.#checker.getDeclaredTypeOfSymbol(symbol) : this.#typeOf(symbol);
    if (isDeclaredIn(symbol, "/gen/baton/")) {
      // `buf breaking` checks the types of generated members.
      item.add(...this.#properties(type).map(({ name }) => `.${name}`));
      return;
    }
    const use = { item, isInput, within: [] };
    item.add(isType ? this.#structure(type, use) : this.#text(type, use));
    if (symbol.flags & SymbolFlags.Class && !isInput) this.#members(this.#typeOf(symbol), use);
  }

  #describe(type: Type, use: Use): void {
    use.item.add(this.#text(type, use));
  }

  /** Names a type, and records the members of those that have no public name. */
  #text(type: Type, use: Use): string {
    const named = (symbol: TypeSymbol, parameters: readonly Type[]): string => {
      if (this.#exported.has(symbol))
        this.#export(symbol, use.isInput && !HANDED_BACK.has(symbol.name));
      const texts = parameters.map((parameter, index) =>
        this.#text(
          parameter,
          index > 0 && parameter.isObjectType()
            ? { ...use, item: use.item.item(`<${index + 1}>`) }
            : use,
        ),
      );
      return texts.length === 0 ? symbol.name : `${symbol.name}<${texts.join(", ")}>`;
    };
    const alias = type.getAliasSymbol();
    // A library's types change with its releases, such as a union of model names. Baton promises only which type it uses.
    if (alias && (this.#exported.has(alias) || isOfLibrary(alias)))
      return named(alias, type.getAliasTypeArguments());
    const symbol = type.getSymbol();
    const hasName = symbol && symbol.flags & (SymbolFlags.Interface | SymbolFlags.Class);
    if (hasName && (this.#exported.has(symbol) || isDeclaredIn(symbol, "/node_modules/"))) {
      return named(symbol, type.isTypeReference() ? this.#checker.getTypeArguments(type) : []);
    }
    return use.within.includes(type) ? "recursive" : this.#structure(type, use);
  }

  #structure(type: Type, outer: Use): string {
    const use = { ...outer, within: [...outer.within, type] };
    if (type.isStringLiteralType() && outer.within.length > 0) {
      // A fact of its own, so that a union can gain members.
      use.item.add(JSON.stringify(type.value));
      return "literal";
    }
    // A constant such as VERSION may change its value.
    if (type.isStringLiteralType()) return "string";
    if (type.isUnionType() || type.isIntersectionType()) {
      const parts = new Set(partsOf(type).map((part) => this.#text(part, use)));
      if (parts.has("true") && parts.delete("false")) parts.add("boolean").delete("true");
      return [...parts].sort().join(type.isUnionType() ? " | " : " & ");
    }
    if (type.isObjectType() && this.#members(type, use) > 0) return "{}";
    const flags =
      NodeBuilderFlags.NoTruncation |
      (outer.within.length === 0 ? NodeBuilderFlags.InTypeAlias : 0);
    // The compiler names some types of libraries by the path of their file, which differs in each clone.
    return this.#checker
      .typeToString(type, undefined, flags)
      .replaceAll(/import\("[^"]*"\)\./g, "");
  }

  /** @returns how many it has recorded */
  #members(type: Type, use: Use): number {
    const checker = this.#checker;
    if (checker.isTupleType(type)) return 0;
    const properties = this.#properties(type);
    // Only the SDK can make a value with one of its private symbols.
    const isInput = use.isInput && !properties.some(({ name }) => name.startsWith("__@"));
    for (const property of properties.filter(({ name }) => !/^(__[@#]|#|prototype$)/.test(name))) {
      const isRequired = (property.flags & SymbolFlags.Optional) === 0;
      const item = use.item
        .item(property.name)
        .add(isRequired && ALWAYS, isRequired && isInput && REQUIRED);
      this.#describe(this.#typeOf(property), { ...use, item, isInput });
    }
    const indexes = checker.getIndexInfosOfType(type);
    for (const { valueType } of indexes)
      this.#describe(valueType, { ...use, item: use.item.item("*") });
    for (const base of (type.isClassOrInterface() && type.getBaseTypes()) || []) {
      const symbol = base.getSymbol();
      if (symbol && (symbol.flags & SymbolFlags.Class || isDeclaredIn(symbol, "/node_modules/"))) {
        use.item.add(!symbol.name.startsWith("__") && `extends ${symbol.name}`);
      }
    }
    const signatures = [SignatureKind.Call, SignatureKind.Construct].flatMap((kind) =>
      checker.getSignaturesOfType(type, kind),
    );
    for (const [index, signature] of signatures.entries()) {
      const item = index === 0 ? use.item : use.item.item(`overload ${index + 1}`);
      this.#signature(signature, { ...use, item });
    }
    return properties.length + indexes.length + signatures.length;
  }

  #signature(signature: Signature, use: Use): void {
    for (const [index, parameter] of signature.getParameters().entries()) {
      const node = parameter.valueDeclaration?.resolve();
      const isOptional =
        node &&
        isParameterDeclaration(node) &&
        (node.questionToken ?? node.initializer ?? node.dotDotDotToken);
      const item = use.item
        .item(`(${index + 1})`)
        .add(!isOptional && (use.isInput ? ALWAYS : REQUIRED));
      // Errors are constructed from results such as `Job`, which may gain fields.
      const isInput = !use.isInput && !signature.isConstruct;
      this.#describe(this.#typeOf(parameter), { ...use, item, isInput });
    }
    if (signature.isConstruct) return;
    const result = present(this.#checker.getReturnTypeOfSignature(signature));
    use.item.add(`returns ${this.#text(result, { ...use, isInput: false })}`);
  }

  /** Without those inherited from libraries. */
  #properties(type: Type): readonly TypeSymbol[] {
    return this.#checker
      .getPropertiesOfType(type)
      .filter((symbol) => !isDeclaredIn(symbol, "/node_modules/"));
  }

  #typeOf(symbol: TypeSymbol): Type {
    return present(this.#checker.getTypeOfSymbol(symbol));
  }
}

/** The compiler flattens `LanguageModel | undefined` into all members of the library's union. This keeps the library's name. */
function partsOf(type: UnionOrIntersectionType): readonly Type[] {
  const origin = type.isUnionType() ? type.getOrigin() : undefined;
  const written = origin?.isUnionType() ? origin.getTypes() : type.getTypes();
  return written.flatMap((part) => {
    const alias = part.getAliasSymbol();
    return part.isUnionType() && !(alias && isOfLibrary(alias)) ? partsOf(part) : [part];
  });
}

/** TypeScript's own aliases, such as `Pick` and `Readonly`, only reshape Baton's types, whose members must be recorded. */
function isOfLibrary(alias: TypeSymbol): boolean {
  return (
    isDeclaredIn(alias, "/node_modules/") && !isDeclaredIn(alias, "/node_modules/@typescript/")
  );
}

function isDeclaredIn({ declarations }: TypeSymbol, folder: string): boolean {
  return declarations.some(({ path }) => path.includes(folder));
}

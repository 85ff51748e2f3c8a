/** What the compiler knows about the files with SQL: their templates, and the functions that send statements. */
import { globSync } from "node:fs";
import { join } from "node:path";

import type { Node, SourceFile } from "typescript/ast";
import {
  isCallExpression,
  isIdentifier,
  isNoSubstitutionTemplateLiteral,
  isStringLiteral,
  isTaggedTemplateExpression,
} from "typescript/ast/is";
import { SignatureKind, SymbolFlags, type Checker, type Symbol } from "typescript/sync";

import { present, withChecker } from "../../scripts/type-checker.ts";
import { Shapes, type Lazy } from "./shapes.ts";

export interface Template {
  /** `file:line:column` of its opening backtick. */
  readonly place: string;
  /** Absent if it has substitutions. */
  readonly text: string | undefined;
}

export interface Store {
  readonly file: string;
  readonly templates: readonly Template[];
  readonly words: readonly string[];
  /** The types that its queries declare for their rows. */
  readonly rows: readonly Lazy[];
  /** The parameters of each exported function that takes a database. */
  readonly functions: ReadonlyMap<string, readonly Lazy[]>;
}

/** The import rules allow SQL only here. */
const FILES = "packages/server/src/{db/**,**/store}/*.ts";

export function readStores(root: string): readonly Store[] {
  const files = globSync(FILES, { cwd: root, exclude: ["**/*.test.ts", "**/db/sql.ts"] })
    .map((file) => join(root, file))
    .sort();
  return withChecker(root, files, (checker, moduleOf) => {
    const shapes = new Shapes(checker);
    return files.map((file) => {
      const module = moduleOf(file);
      const source = present(module.declarations[0]?.resolve()).getSourceFile();
      const nodes = descendantsOf(source);
      return {
        file,
        templates: nodes.flatMap((node) => templateAt(node, source)),
        words: nodes.filter((node) => isStringLiteral(node)).map(({ text }) => text),
        rows: nodes
          .flatMap((node) => (isCallExpression(node) && node.typeArguments?.[0]) || [])
          .map((node) => shapes.of(checker.getTypeFromTypeNode(node))),
        functions: new Map(
          checker
            .getExportsOfModule(module)
            .map((symbol) => [symbol.name, parametersOf(symbol, checker, shapes)] as const)
            .filter(([, parameters]) => parameters.some(({ shape }) => shape.kind === "database")),
        ),
      };
    });
  });
}

function parametersOf(symbol: Symbol, checker: Checker, shapes: Shapes): readonly Lazy[] {
  if (!(symbol.flags & (SymbolFlags.Function | SymbolFlags.Variable))) return [];
  const type = present(checker.getTypeOfSymbol(symbol));
  const [signature] = checker.getSignaturesOfType(type, SignatureKind.Call);
  return signature?.getParameters().map((one) => shapes.of(checker.getTypeOfSymbol(one))) ?? [];
}

function templateAt(node: Node, source: SourceFile): readonly Template[] {
  if (!isTaggedTemplateExpression(node) || !isIdentifier(node.tag) || node.tag.text !== "sql")
    return [];
  const { line, character } = source.getLineAndCharacterOfPosition(node.tag.end);
  const text = isNoSubstitutionTemplateLiteral(node.template) ? node.template.text : undefined;
  return [{ place: `${source.fileName}:${line + 1}:${character + 1}`, text }];
}

function descendantsOf(root: Node): readonly Node[] {
  const nodes = [root];
  for (const node of nodes) node.forEachChild((child) => void nodes.push(child));
  return nodes;
}

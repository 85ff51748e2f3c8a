/** The lint rule `baton/import-directions`: checks the server's imports, by their resolved paths, against import-rules.ts. */
import { posix } from "node:path";

import { FEATURE_RULES } from "./features.ts";
import { IMPORT_RULES, type ImportRule } from "./import-rules.ts";

const SERVER = "/packages/server/src/";

/** What the rule reads of an import or export. */
interface ImportNode {
  readonly source?: { readonly value?: unknown } | null;
  readonly importKind?: string;
  readonly exportKind?: string;
}

interface RuleContext {
  readonly filename: string;
  report(problem: { readonly node: ImportNode; readonly message: string }): void;
}

function create(context: RuleContext): Record<string, (node: ImportNode) => void> {
  const [, file] = context.filename.replaceAll("\\", "/").split(SERVER);
  if (file === undefined || file.endsWith(".test.ts")) return {};
  const rules = [...IMPORT_RULES, ...FEATURE_RULES].filter(
    ({ files, except = [] }) => isAmong(file, files) && !isAmong(file, except),
  );
  const check = (node: ImportNode): void => {
    const specifier = node.source?.value;
    if (typeof specifier !== "string") return;
    const isFile = specifier.startsWith(".");
    const target = isFile ? posix.join(posix.dirname(file), specifier) : specifier;
    const isType = (node.importKind ?? node.exportKind) === "type";
    const broken = rules.find(
      (rule) => !(isType && rule.allowsTypes) && !allows(rule, target, isFile),
    );
    if (broken === undefined) return;
    context.report({ node, message: `${file} must not import ${target}: ${broken.why}.` });
  };
  return {
    ImportDeclaration: check,
    ImportExpression: check,
    ExportNamedDeclaration: check,
    ExportAllDeclaration: check,
  };
}

function allows(
  { only, packages, never = [] }: ImportRule,
  target: string,
  isFile: boolean,
): boolean {
  const allowed = isFile ? only : packages;
  return !isAmong(target, never) && (allowed === undefined || isAmong(target, allowed));
}

function isAmong(path: string, globs: readonly string[]): boolean {
  return globs.some((glob) => posix.matchesGlob(path, `{${glob},${glob}/**}`));
}

export default { meta: { name: "baton" }, rules: { "import-directions": { create } } };

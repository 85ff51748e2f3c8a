import { join } from "node:path";

import { SignatureKind, type Checker, type Signature, type Type } from "typescript/unstable/sync";

import { present, withChecker } from "../type-checker.ts";
import { markdownTable } from "./markdown.ts";

const ROOT = join(import.meta.dirname, "../..");
const INDEX = join(ROOT, "packages/sdk/src/index.ts");
/** Exported types, by the name that the table calls their values. */
const OBJECTS = { client: "Client", job: "JobHandle", batch: "JobBatch", run: "RunHandle" };

/** Lists the methods of the client and its handles, with the first sentence of their docstrings. */
export function methodTable(): string {
  return withChecker(ROOT, [INDEX], (checker, moduleOf) => {
    const exports = checker.getExportsOfModule(moduleOf(INDEX));
    const rows = Object.entries(OBJECTS).flatMap(([object, typeName]) => {
      const symbol = checker.getAliasedSymbol(
        present(exports.find(({ name }) => name === typeName)),
      );
      return rowsOf(checker, checker.getDeclaredTypeOfSymbol(symbol), object);
    });
    return markdownTable(["method", "returns", "what it does"], rows);
  });
}

function rowsOf(checker: Checker, owner: Type, path: string): readonly (readonly string[])[] {
  return checker.getPropertiesOfType(owner).flatMap((property) => {
    if (property.declarations.some((node) => node.path.includes("/node_modules/"))) return [];
    const name = `${path}.${property.name}`;
    const type = present(checker.getTypeOfSymbol(property));
    const resultOf = (one: Signature): string =>
      checker.typeToString(present(checker.getReturnTypeOfSignature(one)));
    // An overload for the outbox can come first.
    const signatures = checker.getSignaturesOfType(type, SignatureKind.Call);
    const signature = signatures.find((one) => !resultOf(one).includes("OutboxHandle"));
    if (signature === undefined) return path === "client" ? rowsOf(checker, type, name) : [];
    const parameters = signature.getParameters().map((parameter) => parameter.name);
    // The symbol's docstring begins with that of its first overload.
    const own = signature === signatures[0] ? "" : docstringOf(signature);
    const docstring = own || checker.getDocumentationCommentOfSymbol(property);
    const [summary = ""] = docstring.split(/(?<=\.)\s/);
    const shortResult = resultOf(signature)
      .replace(/^Promise<(.*)>$/, "$1")
      .replaceAll("readonly ", "");
    return [[`\`${name}(${parameters.join(", ")})\``, `\`${shortResult}\``, summary]];
  });
}

/** Up to its first tag; empty without one. */
function docstringOf({ declaration }: Signature): string {
  const comment = /^\s*\/\*\*([^]*?)(?:\s@|\*\/)/.exec(declaration?.resolve()?.getFullText() ?? "");
  return (comment?.[1] ?? "").replaceAll(/^\s*\*/gm, "").trim();
}

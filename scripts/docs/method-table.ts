import { join } from "node:path";

import { SignatureKind, type Checker, type Type } from "typescript/sync";

import { present, withChecker } from "../type-checker.ts";
import { markdownTable } from "./markdown.ts";

const ROOT = join(import.meta.dirname, "../..");
const INDEX = join(ROOT, "packages/sdk/src/index.ts");
/** Exported types, by the name that the table calls their values. */
const OBJECTS = { client: "Client", job: "JobHandle", batch: "JobBatch", run: "RunHandle" };

/** Lists the methods of the client and its handles, with a row for each object, such as `client.runs`. */
export function methodTable(): string {
  return withChecker(ROOT, [INDEX], (checker, moduleOf) => {
    const exports = checker.getExportsOfModule(moduleOf(INDEX));
    const rows = Object.entries(OBJECTS).flatMap(([object, typeName]) => {
      const symbol = checker.getAliasedSymbol(
        present(exports.find(({ name }) => name === typeName)),
      );
      return rowsOf(checker, checker.getDeclaredTypeOfSymbol(symbol), object);
    });
    return markdownTable(["object", "methods"], rows);
  });
}

/** The row of an object, and for the client also those of its members. */
function rowsOf(checker: Checker, owner: Type, path: string): readonly (readonly string[])[] {
  const members = checker
    .getPropertiesOfType(owner)
    .filter(
      ({ declarations }) => !declarations.some((node) => node.path.includes("/node_modules/")),
    )
    .map((property) => {
      const type = present(checker.getTypeOfSymbol(property));
      // An overload for the outbox can come first.
      const signature = checker.getSignaturesOfType(type, SignatureKind.Call).find((one) => {
        const result = checker.typeToString(present(checker.getReturnTypeOfSignature(one)));
        return !result.includes("OutboxHandle");
      });
      return { name: property.name, type, parameters: signature?.getParameters() };
    });
  const methods = members.flatMap(({ name, parameters }) =>
    parameters === undefined
      ? []
      : [`\`${name}(${parameters.map((one) => one.name).join(", ")})\``],
  );
  const nested = members.filter(({ parameters }) => path === "client" && parameters === undefined);
  return [
    ...(methods.length > 0 ? [[`\`${path}\``, methods.join(", ")]] : []),
    ...nested.flatMap(({ name, type }) => rowsOf(checker, type, `${path}.${name}`)),
  ];
}

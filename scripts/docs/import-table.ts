import { FEATURES } from "../gates/features.ts";
import { IMPORT_RULES } from "../gates/import-rules.ts";

/** Lists the import rules that lint enforces. */
export function importTable(): string {
  const rows = IMPORT_RULES.map(({ files, except, only, never, packages, allowsTypes, why }) => {
    const limits = [
      only && `only ${code(only)}`,
      packages && `of packages only ${code(packages)}`,
      never && `never ${code(never)}${allowsTypes ? ", except types" : ""}`,
    ].filter((limit) => limit !== undefined);
    return `| ${code(files)}${except ? ` except ${code(except)}` : ""} | ${limits.join("; ")} | ${why} |`;
  });
  return ["| files | import | because |", "|---|---|---|", ...rows].join("\n");
}

/** Lists the features of a module in the order of their dependencies, with links to their design notes. */
export function featureTable(module: keyof typeof FEATURES): string {
  const rows = FEATURES[module].map(
    ([name, about]) => `| [${name}](packages/server/src/${module}/${name}/README.md) | ${about} |`,
  );
  return ["| feature | content |", "|---|---|", ...rows].join("\n");
}

function code(globs: readonly string[]): string {
  return globs.map((glob) => `\`${glob}\``).join(", ");
}

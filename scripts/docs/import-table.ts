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

function code(globs: readonly string[]): string {
  return globs.map((glob) => `\`${glob}\``).join(", ");
}

/** The light server leaves out some libraries, and uses them once the application has installed them. */
import { existsSync, readFileSync } from "node:fs";

/** The lowest version of each library, by its name. Only the light package has this file. */
export const LEFT_OUT_FILE = "left-out.json";

/**
 * Checks for libraries without loading them. They are not peer dependencies, because npm would then refuse every application that has
 * another version of one for its own use. So their versions are checked here.
 *
 * @param feature the subject of the message, such as "Kafka"
 * @param packageUrl the folder of the package that imports them
 * @param flags of the install command
 * @returns a message that ends with the install command; undefined if all are usable, or none was left out
 */
export function leftOutProblem(
  feature: string,
  names: readonly string[],
  packageUrl: URL,
  flags: readonly string[] = [],
): string | undefined {
  const file = new URL(LEFT_OUT_FILE, packageUrl);
  const lacking = names.flatMap((name) => {
    const wanted = readField(file, name);
    if (wanted === undefined) return [];
    const found = installedVersion(name, packageUrl);
    if (found !== undefined && isCompatible(found, wanted)) return [];
    const label = found === undefined ? name : `${name} ${wanted} (found ${found})`;
    return [{ label, spec: `${name}@${wanted}` }];
  });
  if (lacking.length === 0) return undefined;
  const install = file.pathname.includes("/.pnpm/") ? "pnpm add" : "npm install";
  return (
    `${feature} needs ${lacking.map(({ label }) => label).join(", ")}, which the light install leaves out. ` +
    `Run this, then restart: ${install} ${[...lacking.map(({ spec }) => spec), ...flags].join(" ")}`
  );
}

/** Looks where `import` does. `require.resolve` also reads NODE_PATH, and fails for a package that exports only ES modules. */
function installedVersion(name: string, folder: URL): string | undefined {
  const version = readField(new URL(`node_modules/${name}/package.json`, folder), "version");
  const parent = new URL("..", folder);
  return version ?? (parent.href === folder.href ? undefined : installedVersion(name, parent));
}

/** Not older, and the same up to the first number that is not 0, as in a range with `^`. */
function isCompatible(found: string, wanted: string): boolean {
  const [one, other] = [found, wanted].map((version) => /^(?:0\.)*\d+/.exec(version)?.[0]);
  return one === other && found.localeCompare(wanted, "en", { numeric: true }) >= 0;
}

function readField(file: URL, name: string): string | undefined {
  if (!existsSync(file)) return undefined;
  const json: unknown = JSON.parse(readFileSync(file, "utf8"));
  const value: unknown = json instanceof Object ? Reflect.get(json, name) : undefined;
  return typeof value === "string" ? value : undefined;
}

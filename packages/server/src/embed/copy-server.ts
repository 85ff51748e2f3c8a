/**
 * Completes a build that has copied only the files which the application imports. The embedded server is a child process, so such a
 * build lacks most of its files and libraries. Each package gets the same place in the output as in the project, and links stay links,
 * because pnpm and an install from git resolve packages through them.
 */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import path from "node:path";

import { isJsonObject, readJson } from "../base/json/exact-json.ts";
import { usageError } from "../base/shell/cli-error.ts";

const KINDS = ["dependencies", "optionalDependencies", "peerDependencies"];

/** @param server the folder of `@baton/server` @returns the number of packages @throws CliError usage */
export function copyServer(server: string, output: string): number {
  if (!existsSync(output))
    throw usageError(
      `${output} does not exist. Set output: "standalone", and run next build first.`,
    );
  const { folders, links } = packagesOf(realpathSync(server));
  const root = tracingRootOf(output);
  const placeOf = (source: string): string => {
    const relative = path.relative(root, source);
    if (relative.startsWith(`..${path.sep}`) || path.isAbsolute(relative))
      throw usageError(
        `${source} is outside ${root}, which is all that the build can copy. Set outputFileTracingRoot to a folder that contains both.`,
      );
    return path.join(output, relative);
  };
  for (const folder of folders) {
    // The build's partial copy may have links, which cpSync does not overwrite.
    rmSync(placeOf(folder), { recursive: true, force: true });
    cpSync(folder, placeOf(folder), { recursive: true, verbatimSymlinks: true });
  }
  for (const link of links) {
    const place = placeOf(link);
    rmSync(place, { recursive: true, force: true });
    mkdirSync(path.dirname(place), { recursive: true });
    symlinkSync(path.relative(path.dirname(link), realpathSync(link)), place, "dir");
  }
  return folders.size;
}

/** The folder that the output mirrors. In a monorepo it is above the application, whose `server.js` is then in a subfolder. */
function tracingRootOf(output: string): string {
  const application = realpathSync(".");
  const root = ancestorsOf(application).find((folder) =>
    existsSync(path.join(output, path.relative(folder, application), "server.js")),
  );
  if (root !== undefined) return root;
  throw usageError(
    `${output} has no server.js of this application. Run the command in the folder of next.config.`,
  );
}

/** The real folders of a package and of all that it depends on, and the links that lead to them. */
function packagesOf(server: string): { folders: Set<string>; links: Set<string> } {
  // In an install from git, the package `baton` contains the server and declares its libraries.
  const host = path.resolve(server, "../../..");
  const folders = new Set(path.basename(server) === "bundled-server" ? [host, server] : [server]);
  const links = new Set<string>();
  for (const folder of folders) {
    for (const name of dependenciesOf(folder)) {
      // Optional packages, such as those of other platforms, are not installed.
      const found = ancestorsOf(folder)
        .map((above) => path.join(above, "node_modules", name))
        .find((place) => existsSync(place));
      if (found === undefined) continue;
      const real = realpathSync(found);
      folders.add(real);
      if (real !== found) links.add(found);
    }
  }
  return { folders, links };
}

function dependenciesOf(folder: string): readonly string[] {
  const manifest = readJson(readFileSync(path.join(folder, "package.json"), "utf8"));
  return KINDS.flatMap((kind) => {
    const named = isJsonObject(manifest) ? manifest[kind] : undefined;
    return isJsonObject(named) ? Object.keys(named) : [];
  });
}

/** With the folder itself, nearest first. */
function ancestorsOf(folder: string): readonly string[] {
  const parent = path.dirname(folder);
  return parent === folder ? [folder] : [folder, ...ancestorsOf(parent)];
}

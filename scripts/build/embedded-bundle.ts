/**
 * Bundles `baton embed`, whose start every application waits for. Node spends more time and memory on loading two thousand modules
 * than on running them.
 */
import { readFile, writeFile } from "node:fs/promises";
import { dirname, join, relative } from "node:path";

import { build, type Plugin } from "esbuild";

import { licensesOf } from "./notices.ts";
import { BANNER } from "./vendor.ts";

/** They have many modules, and no state that another copy needs. Drivers and cryptography stay dependencies, which users can update. */
const BUNDLED =
  /^(?:@baton\/(?:sdk|tasks\/network)|@bufbuild\/protobuf|@fastify\/type-provider-typebox|ajv|ajv-formats|cronstrue|eventsource-parser|typebox|yaml|zod)(?:\/|$)/;

export async function bundleEmbeddedServer(root: string, dist: string): Promise<void> {
  const entry = join(dist, "cli/run/run-embedded.js");
  const outdir = join(dist, "vendor/embed");
  const { metafile } = await build({
    entryPoints: [entry],
    absWorkingDir: root,
    outdir,
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    target: "node26",
    // Not "module": the SDK is bundled as Node would load it.
    conditions: [],
    banner: { js: BANNER },
    minifyWhitespace: true,
    lineLimit: 200,
    metafile: true,
    logLevel: "error",
    plugins: [keepPlaces(dist, outdir)],
  });
  // Libraries that are compiled into @baton/tasks come along, and are no longer known by their folders.
  const ofTasks = await readFile(join(root, "packages/tasks/dist/vendor/LICENSES.txt"), "utf8");
  await writeFile(
    join(outdir, "LICENSES.txt"),
    `${licensesOf(root, Object.keys(metafile.inputs))}\n${ofTasks}`,
  );
  await writeFile(entry, 'export * from "../../vendor/embed/run-embedded.js";\n');
}

/** Leaves the other libraries where they are, and lets each module find the files beside its original. */
function keepPlaces(dist: string, outdir: string): Plugin {
  return {
    name: "places",
    setup: (bundler) => {
      bundler.onResolve({ filter: /^[^./]/ }, ({ path, importer, kind }) => {
        // On Windows its path begins with a letter, as the name of a package does.
        if (kind === "entry-point") return undefined;
        const isOfLibrary = relative(dist, importer).includes("node_modules");
        return BUNDLED.test(path) || isOfLibrary ? undefined : { path, external: true };
      });
      bundler.onResolve({ filter: /\/vendor\/lib\// }, ({ path, importer }) =>
        importer.startsWith(dist)
          ? { path: path.replace(/.*\/vendor/, ".."), external: true }
          : undefined,
      );
      bundler.onLoad({ filter: /\.js$/ }, async ({ path }) => {
        // A library that is compiled into another package has the same banner.
        const text = (await readFile(path, "utf8")).replace(BANNER, "");
        if (!path.startsWith(dist)) return { contents: text };
        return { contents: asModuleAt(relative(outdir, path), text) };
      });
    },
  };
}

/** Rewrites `import.meta` in a module's code. @param file where the module seems to be, from the folder of its bundle */
export function asModuleAt(file: string, code: string): string {
  return code
    .replaceAll("import.meta.dirname", pathCode(dirname(file)))
    .replaceAll("import.meta.filename", pathCode(file))
    .replaceAll("import.meta.url", urlCode(file));
}

/** An expression for the URL of a file. @param file from the folder of the bundle */
export function urlCode(file: string): string {
  return `process.getBuiltinModule("url").pathToFileURL(${pathCode(file)}).href`;
}

function pathCode(file: string): string {
  return `process.getBuiltinModule("path").join(__dirname, ${JSON.stringify(file)})`;
}

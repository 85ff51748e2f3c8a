/**
 * Builds `@baton/server-light`: the server, the built-in tasks and the torture in one bundle, for an application with its own database. It is a package of
 * its own, because npm can omit optional dependencies only for a whole project. Users install it under the name `@baton/server`.
 */
import assert from "node:assert/strict";
import { cpSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { basename, dirname, join, posix, relative } from "node:path";

import { build, transformSync, type Plugin } from "esbuild";

import { LEFT_OUT_FILE } from "../../packages/sdk/src/plugins/left-out-libraries.ts";
import { asModuleAt, urlCode } from "./embedded-bundle.ts";
import { SERVER_ENTRIES, writeServerEntry } from "./entries.ts";
import { jsonText, librariesOf, publishedManifestOf } from "./manifests.ts";
import { licensesOf } from "./notices.ts";
import { BANNER, withNamedExports } from "./vendor.ts";

export const LIGHT_PACKAGE = "dist/light";

/** Besides PostgreSQL. The code that needs one asks `leftOutProblem` first. */
const LEFT_OUT = [
  ...["@duckdb/node-api", "sharp", "cheerio", "tsx", "dockerode", "@kubernetes/client-node"],
  ...["@platformatic/kafka", "amqplib", "@nats-io/jetstream", "@nats-io/transport-node"],
];
/** All other libraries are compiled in. */
const DEPENDENCIES = [
  // The SDK uses them too.
  ...["@bufbuild/protobuf", "@grpc/grpc-js", "@opentelemetry/api", "ws"],
  // Users can update the database driver and the checks of tokens.
  ...["pg", "jose", "openid-client"],
  // They read files beside themselves.
  ...["@grpc/reflection", "grpc-health-check", "pino", "@jitl/quickjs-wasmfile-release-sync"],
];
const EXTERNAL = ["@baton/sdk", ...DEPENDENCIES, ...LEFT_OUT];
/** Modules that are loaded by their paths: by the command, as threads, or as processes. */
const PROGRAMS = [
  "packages/server/src/cli/{run,run/{run-embedded,system-worker-program,throw-away-server}}.ts",
  "packages/server/src/engine/submit/dispatch/input-check-thread.ts",
  "packages/torture/src/{torture-tasks,herd/herd-program,hurting/flood-program}.ts",
  "packages/tasks/src/{index,*/serve-*s}.ts",
];
const COPIED = `{LICENSE,README.md,migrations,schemas,site,ui/dist,dist/{${SERVER_ENTRIES.join(",")}}.d.ts,dist/vendor/static}`;
/** The dashboard keeps only gzip, which every browser takes. No page loads that build of Swagger UI. */
const NOT_COPIED = /\.map$|\.(?:css|js|svg)\.br$|swagger-ui\.js$/;
const BUNDLE = "dist/vendor/lib";

/** The server must be built. */
export async function buildLightPackage(root: string): Promise<void> {
  const [server, light] = [join(root, "packages/server"), join(root, LIGHT_PACKAGE)];
  rmSync(light, { recursive: true, force: true });
  const filter = (file: string): boolean => !NOT_COPIED.test(file);
  for (const file of globSync(COPIED, { cwd: server }))
    cpSync(join(server, file), join(light, file), { recursive: true, filter });
  for (const file of globSync("ui/dist/assets/*.gz", { cwd: light }))
    rmSync(join(light, file.replace(/\.gz$/, "")));
  writeManifests(root, light);
  const inputs = [...(await bundlePrograms(root, light)), ...(await bundleEntries(root, light))];
  assertComplete(root, inputs);
  writeFileSync(join(light, "dist/vendor/LICENSES.txt"), licensesOf(root, inputs));
}

function writeManifests(root: string, light: string): void {
  const ranges = { ...librariesOf(root, "devDependencies"), ...librariesOf(root, "dependencies") };
  const rangeOf = (name: string): string => ranges[name] ?? assert.fail(`No package uses ${name}`);
  const { optionalDependencies, ...server } = publishedManifestOf(root, "server");
  const manifest = {
    ...server,
    name: "@baton/server-light",
    description: "The Baton server for an application with its own PostgreSQL",
    files: undefined,
    // Only the torture imports it, and that is in the bundle.
    exports: { ...server.exports, "./internal": undefined },
    dependencies: Object.fromEntries(DEPENDENCIES.map((name) => [name, rangeOf(name)])),
    peerDependencies: { "@baton/sdk": server.version },
    peerDependenciesMeta: undefined,
  };
  const lowest = LEFT_OUT.map((name) => [name, rangeOf(name).replace(/^[~^]/, "")] as const);
  writeFileSync(join(light, "package.json"), jsonText(manifest));
  writeFileSync(
    join(light, LEFT_OUT_FILE),
    jsonText({ ...Object.fromEntries(lowest), ...optionalDependencies }),
  );
}

/** From the sources, because the compiled packages have the broker clients in them. @returns the bundled files */
async function bundlePrograms(root: string, light: string): Promise<readonly string[]> {
  const programs = globSync(PROGRAMS, { cwd: root });
  const { metafile } = await build({
    entryPoints: programs,
    entryNames: "[name]",
    absWorkingDir: root,
    outdir: join(light, BUNDLE),
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    target: "node26",
    external: EXTERNAL,
    alias: {
      "@baton/tasks": "./packages/tasks/src/index.ts",
      "@baton/tasks/network": "./packages/tasks/src/network/network.ts",
      "@baton/tasks/table": "./packages/tasks/src/table.ts",
      "@baton/torture": "./packages/torture/src/run-torture.ts",
      "@baton/server/internal": "./packages/server/src/internal.ts",
      // Its main entry reads a file beside itself.
      "jq-wasm": "jq-wasm/inline",
    },
    banner: { js: BANNER },
    minify: true,
    // Logs show the names of functions and of errors.
    keepNames: true,
    lineLimit: 200,
    metafile: true,
    logLevel: "error",
    plugins: [
      withNamedExports(
        root,
        ({ kind, path, importer }) =>
          kind === "dynamic-import" && !importer.includes("node_modules") && isCompiledIn(path),
      ),
      keepPlaces(root),
    ],
  });
  for (const place of programs.map(placeOf)) {
    const bundled = `${posix.relative(dirname(place), BUNDLE)}/${basename(place)}`;
    mkdirSync(join(light, dirname(place)), { recursive: true });
    writeFileSync(join(light, place), `export * from "${bundled}";\n`);
  }
  return Object.keys(metafile.inputs);
}

/** They run on the application's Node and pass through its bundler, so they share no file with the programs. @returns the bundled files */
async function bundleEntries(root: string, light: string): Promise<readonly string[]> {
  const { metafile } = await build({
    entryPoints: [...SERVER_ENTRIES, "cli/baton"].map((name) => `packages/server/dist/${name}.js`),
    absWorkingDir: root,
    outdir: join(light, "dist"),
    bundle: true,
    format: "esm",
    platform: "node",
    external: [...EXTERNAL, "./run.js", "./run/run-embedded.js"],
    metafile: true,
    logLevel: "error",
  });
  for (const name of SERVER_ENTRIES) await writeServerEntry(join(light, "dist"), name);
  return Object.keys(metafile.inputs);
}

/** A thread or process that is missing from PROGRAMS would fail only when a user starts it. Such a module exports no value. */
function assertComplete(root: string, inputs: readonly string[]): void {
  const bundled = new Set(inputs.map((file) => placeOf(file.replace("/dist/", "/src/"))));
  const missed = globSync("packages/{server,tasks,torture}/src/**/!(*.test|*.d).ts", { cwd: root })
    .filter((file) => !bundled.has(placeOf(file)))
    .filter((file) => {
      const source = readFileSync(join(root, file), "utf8");
      const { code } = transformSync(source, { loader: "ts", treeShaking: true });
      return code.trim() !== "" && !/^export /m.test(code);
    });
  assert(missed.length === 0, `Add to PROGRAMS of the light package: ${missed.join(", ")}`);
}

function isCompiledIn(library: string): boolean {
  const isIn = (name: string): boolean => `${library}/`.startsWith(`${name}/`);
  return !isBuiltin(library) && !["@baton", ...EXTERNAL].some(isIn);
}

/** Where a source file would be in the light package. Each is as far from the package's root as in its own package. */
function placeOf(source: string): string {
  return source
    .replaceAll("\\", "/")
    .replace("packages/server/src", "dist")
    .replace("packages/tasks/src", "tasks")
    .replace("packages/torture/src", "torture")
    .replace(/\.ts$/, ".js");
}

function keepPlaces(root: string): Plugin {
  return {
    name: "places",
    setup: (bundler) => {
      bundler.onLoad({ filter: /\.ts$/ }, ({ path }) => ({
        loader: "ts",
        contents: asModuleAt(
          relative(BUNDLE, placeOf(relative(root, path))),
          readFileSync(path, "utf8"),
        ).replaceAll('import.meta.resolve("@baton/tasks")', urlCode("index.js")),
      }));
    },
  };
}

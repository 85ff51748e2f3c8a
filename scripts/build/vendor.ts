/**
 * Compiles some libraries into `dist/vendor`, and points the compiled imports there. They are development dependencies, so an
 * install never sees them. That keeps it small.
 * See docs/adr/0015-some-libraries-are-compiled-in.md.
 */
import { cpSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

import { build, type OnResolveArgs, type Plugin } from "esbuild";

import { licensesOf } from "./notices.ts";

/** By package. */
const VENDORED: Readonly<Record<string, readonly string[]>> = {
  tasks: ["@kubernetes/client-node", "dockerode", "undici"],
  server: [
    "@aws-sdk/client-s3",
    "@fastify/swagger-ui",
    "@modelcontextprotocol/server",
    "@modelcontextprotocol/server/stdio",
    "@nats-io/jetstream",
    "@nats-io/transport-node",
    "@opentelemetry/context-async-hooks",
    "@opentelemetry/exporter-trace-otlp-grpc",
    "@opentelemetry/exporter-trace-otlp-proto",
    "@opentelemetry/resources",
    "@opentelemetry/sdk-trace",
    "commander",
    "fastify",
    "minisearch",
    "stemmer",
  ],
};
/** The server and its libraries must use one copy of these. */
const SHARED = ["@grpc/grpc-js", "@opentelemetry/api", "ajv", "ajv-formats", "pino", "yaml", "zod"];
/** What CommonJS has and an ES module lacks. */
export const BANNER =
  'const require = process.getBuiltinModule("module").createRequire(import.meta.url), __dirname = import.meta.dirname;';

/** @param name of a compiled package */
export async function vendorLibraries(root: string, name: string): Promise<void> {
  const libraries = VENDORED[name];
  if (libraries === undefined) return;
  const dist = join(root, "packages", name, "dist");
  const outdir = join(dist, "vendor/lib");
  for (const file of globSync("**/*.js", { cwd: dist }))
    redirectImports(join(dist, file), libraries, outdir);
  const { metafile } = await build({
    entryPoints: libraries.map((library) => ({ in: library, out: fileNameOf(library) })),
    absWorkingDir: root,
    outdir,
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    external: name === "server" ? SHARED : [],
    banner: { js: BANNER },
    minifyWhitespace: true,
    lineLimit: 200,
    metafile: true,
    logLevel: "error",
    plugins: [withNamedExports(root, ({ kind }) => kind === "entry-point")],
  });
  writeFileSync(join(dist, "vendor/LICENSES.txt"), licensesOf(root, Object.keys(metafile.inputs)));
  if (libraries.includes("@fastify/swagger-ui")) {
    // It serves `../static`.
    cpSync(join(root, "node_modules/@fastify/swagger-ui/static"), join(dist, "vendor/static"), {
      recursive: true,
    });
  }
}

function fileNameOf(library: string): string {
  return library.replace("@", "").replaceAll("/", "-");
}

function redirectImports(file: string, libraries: readonly string[], outdir: string): void {
  const folder = relative(dirname(file), outdir).replaceAll("\\", "/");
  const text = readFileSync(file, "utf8").replaceAll(
    /(?<=\bfrom "|\bimport[ (]")[^"]+/g,
    (library) => (libraries.includes(library) ? `./${folder}/${fileNameOf(library)}.js` : library),
  );
  writeFileSync(file, text);
}

/** Each entry exports the names that Node finds in its library. esbuild alone gives CommonJS only a default export. */
export function withNamedExports(
  resolveDir: string,
  isEntry: (one: OnResolveArgs) => boolean,
): Plugin {
  return {
    name: "entries",
    setup: (bundler) => {
      bundler.onResolve({ filter: /^[^.]/ }, (one) =>
        isEntry(one) || one.path === "ssh2" ? { path: one.path, namespace: "made" } : undefined,
      );
      bundler.onLoad({ filter: /./, namespace: "made" }, async ({ path }) => {
        // It has native code, and dockerode needs it only for ssh:// addresses, which Baton does not take.
        if (path === "ssh2") return { contents: "" };
        const library: object = await import(path);
        const names = Object.keys(library).filter((one) => /^[a-z]\w*$/i.test(one));
        return { contents: `export { ${names.join()} } from "${path}";`, resolveDir };
      });
    },
  };
}

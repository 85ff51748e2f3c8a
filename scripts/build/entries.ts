/** Entry points that the compiler does not write: those for CommonJS and for bundlers. */
import { copyFile, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";

import { build } from "esbuild";

import sdk from "../../packages/sdk/package.json" with { type: "json" };
import { licensesOf } from "./notices.ts";

const PROVIDE_REQUIRE = `// For bundlers only. @grpc/grpc-js loads Node's modules with require, which a bundle in ESM format lacks.
import { createRequire } from "node:module";

if (import.meta.url) globalThis.require ??= createRequire(import.meta.url);
`;

/** They also run without Node. Each becomes one ES module, which a page can load without a bundler too. */
const WEB_ENTRIES: ReadonlySet<string> = new Set(["./browser", "./chat", "./fetch", "./react"]);

/** The files of `@baton/server` that applications import. */
export const SERVER_ENTRIES = ["index", "testing"];

/** The SDK is compiled to CommonJS alone, so `import` and `require` share one copy. Bundlers take the condition "module". */
export async function writeSdkEntries(dist: string): Promise<void> {
  await writeFile(join(dist, "package.json"), '{ "type": "commonjs" }\n');
  await writeFile(join(dist, "provide-require.mjs"), PROVIDE_REQUIRE);
  const bundled: string[] = [];
  for (const [path, entry] of Object.entries(sdk.exports)) {
    if (WEB_ENTRIES.has(path)) {
      const { metafile } = await build({
        entryPoints: [join(dist, "..", entry.source)],
        outfile: join(dist, basename(entry.module)),
        bundle: true,
        external: ["react"],
        platform: "neutral",
        target: "es2022",
        metafile: true,
      });
      bundled.push(...Object.keys(metafile.inputs));
      continue;
    }
    await writeFile(
      join(dist, basename(entry.module)),
      `import "./provide-require.mjs";\nexport * from "./${basename(entry.default)}";\n`,
    );
  }
  const notices = licensesOf(".", bundled);
  if (notices !== "") await writeFile(join(dist, "LICENSES.txt"), notices);
}

/** An entry of `@baton/server` for programs that load only CommonJS, such as Jest. */
export async function writeServerEntry(dist: string, name: string): Promise<void> {
  await build({
    entryPoints: [join(dist, `${name}.js`)],
    outfile: join(dist, `${name}.cjs`),
    bundle: true,
    packages: "external",
    platform: "node",
    // It derives the extension of the server's program from its own name.
    banner: { js: '"use strict";\nconst moduleFile = __filename.replace(/cjs$/, "js");' },
    define: { "import.meta.dirname": "__dirname", "import.meta.filename": "moduleFile" },
  });
  await copyFile(join(dist, `${name}.d.ts`), join(dist, `${name}.d.cts`));
}

/** Shrinks the SDK's generated protobuf code, which is a fifth of the package. */
import { glob, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { transform } from "esbuild";

/** Removes indentation and comments. Names stay for stack traces, and the declarations keep their comments. */
export async function compactGenerated(dist: string): Promise<void> {
  for await (const file of glob("gen/**/*.js", { cwd: dist })) {
    const source = await readFile(join(dist, file), "utf8");
    const { code } = await transform(source, { minifyWhitespace: true, lineLimit: 200 });
    await writeFile(join(dist, file), code);
  }
}

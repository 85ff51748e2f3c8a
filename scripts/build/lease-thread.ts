/**
 * Compiles the thread that renews leases into one string. An application's bundler leaves the thread's files behind, but takes a string
 * along. The thread cannot run the application's bundle instead, because that would start the application a second time.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";

import { build } from "esbuild";

import { licensesOf } from "./notices.ts";

/** @param dist of the compiled SDK */
export async function writeLeaseThread(dist: string): Promise<void> {
  const folder = join(dist, "worker/lease");
  const { outputFiles, metafile } = await build({
    entryPoints: [join(folder, "thread.cjs")],
    bundle: true,
    platform: "node",
    target: "node26",
    minify: true,
    // Only gRPC's load reports and channelz load the first one, and `ws` works without the others.
    external: ["@grpc/proto-loader", "bufferutil", "utf-8-validate"],
    write: false,
    metafile: true,
    logLevel: "error",
  });
  const code = outputFiles.map(({ text }) => text).join("");
  await writeFile(join(folder, "thread-code.cjs"), `module.exports = ${JSON.stringify(code)};\n`);
  await writeFile(join(folder, "LICENSES.txt"), licensesOf(".", Object.keys(metafile.inputs)));
}

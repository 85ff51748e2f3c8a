/** A worker whose bundle has the built SDK compiled in, and runs where no file of the SDK is. */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import path from "node:path";
import { before, describe, it } from "node:test";

import { build } from "esbuild";

import { aDirectory } from "../../packages/server/test/a-directory.ts";
import {
  aBlockableWorker,
  BLOCKED_WORKER_PROGRAM,
} from "../../packages/server/test/engine/a-blockable-worker.ts";
import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { emptyProject, run } from "../../scripts/release/project.ts";
import { copyWorkingTree } from "../../scripts/working-copy.ts";

const ROOT = path.resolve(import.meta.dirname, "../..");
const BUNDLES = [
  { format: "esm", minify: false, file: "plain.mjs" },
  { format: "esm", minify: true, file: "minified.mjs" },
  { format: "cjs", minify: false, file: "plain.cjs" },
  { format: "cjs", minify: true, file: "minified.cjs" },
] as const;

describe("a bundled worker", () => {
  const baton = new TestedBaton();
  let folder: string;
  before(async () => {
    folder = aDirectory(baton.cleanup);
    const cwd = copyWorkingTree(ROOT);
    try {
      const project = { ...emptyProject(folder, "build"), cwd };
      await run(project, process.execPath, "--conditions=source", "scripts/build.ts", "sdk");
      for (const { file, ...options } of BUNDLES)
        await build({
          ...options,
          entryPoints: [BLOCKED_WORKER_PROGRAM],
          alias: { "@baton/sdk": path.join(cwd, "packages/sdk/dist/index.bundler.mjs") },
          bundle: true,
          platform: "node",
          outfile: path.join(folder, file),
        });
    } finally {
      rmSync(cwd, { recursive: true, force: true });
    }
  });

  for (const { file, minify } of BUNDLES)
    it(`keeps its job through a blocked event loop: ${file}, by ${minify ? "a URL" : "gRPC"}`, async (t) => {
      const { client, server } = baton;
      const address = minify ? `http://127.0.0.1:${server.httpPort}` : server.address;
      const command = [path.join(folder, file)];
      const worker = await aBlockableWorker(t, client, { address, leaseMs: 2_000 }, command);

      assert.deepEqual(await worker.outlastLease(), ["blocked worker", 1]);
    });
});

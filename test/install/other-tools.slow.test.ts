/** Package managers and bundlers that lay out files in another way than npm. */
import assert from "node:assert/strict";
import { cpSync, writeFileSync } from "node:fs";
import path from "node:path";
import { before, describe, it } from "node:test";

import { build } from "esbuild";

import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { suiteCleanup } from "../../packages/server/test/suite.ts";
import { emptyProject, run, type Project } from "../../scripts/release/project.ts";
import { packInto } from "../frameworks/install-examples.ts";

/** The dashboard and a script are loaded late, and by other paths. */
const APPLICATION = `
import { task } from "@baton/sdk";
import { embedBaton } from "@baton/server";

const greet = task({ name: "greet", run: (name) => "Hello, " + name });
embedBaton({ databaseUrl: process.env.APP_DATABASE, tasks: [greet] }).then(async (baton) => {
  const page = await baton.fetchDashboard({ path: "/b", authorize: () => true })(new Request("http://localhost/b/ui/"));
  await page.text();
  const run = await baton.runs.start({ definition: { name: "sum", steps: { sum: { script: "1 + 2" } }, output: "\${sum.output}" } });
  console.log([await (await baton.enqueue(greet, "Ada")).result(), page.status, await run.result({ timeout: "90s" })].join(" "));
  await baton.stop();
});`;
const OUTPUT = "Hello, Ada 200 3";

describe("embedBaton", () => {
  const cleanup = suiteCleanup();
  let folder: string;
  let tarballs: readonly string[];
  let env: NodeJS.ProcessEnv;
  before(async () => {
    folder = aDirectory(cleanup);
    const tools = emptyProject(folder, "tools");
    tarballs = await packInto(tools);
    await run(tools, "npm", "install", "pnpm@12", "@yarnpkg/cli-dist@4");
    const registry = await run(tools, "npm", "config", "get", "registry");
    env = {
      ...tools.env,
      PATH: `${tools.cwd}/node_modules/.bin:${tools.env["PATH"]}`,
      APP_DATABASE: databaseUrl(await aDatabaseConnection(cleanup)),
      YARN_GLOBAL_FOLDER: path.join(folder, "store"),
      YARN_NPM_REGISTRY_SERVER: registry,
      YARN_UNSAFE_HTTP_WHITELIST: new URL(registry).hostname,
      YARN_ENABLE_TELEMETRY: "false",
    };
  });

  function aProject(name: string): Project {
    const { cwd } = emptyProject(folder, name);
    writeFileSync(path.join(cwd, "app.js"), APPLICATION);
    return { cwd, env };
  }

  it("works with pnpm, and in bundles, which say what they need without node_modules", async () => {
    const project = aProject("pnpm");
    await run(project, "pnpm", "add", ...tarballs);
    assert.equal(await run(project, "node", "app.js"), OUTPUT);

    for (const [format, name] of [
      ["esm", "app.mjs"],
      ["cjs", "app.cjs"],
    ] as const) {
      const [outfile, alone] = [path.join(project.cwd, "out", name), path.join(folder, name)];
      await build({
        absWorkingDir: project.cwd,
        entryPoints: ["app.js"],
        bundle: true,
        platform: "node",
        format,
        outfile,
      });
      cpSync(outfile, alone);

      assert.equal(await run(project, "node", outfile), OUTPUT);
      await assert.rejects(run(project, "node", alone), /--external:@baton\/server/);
    }
  });

  it("works with Yarn's Plug'n'Play, in a folder with a space", async () => {
    const project = aProject("with yarn");
    const [sdk, tasks, server] = tarballs.map((file) => `file:${file}`);
    const resolutions = { "@baton/sdk": sdk, "@baton/tasks": tasks };
    writeFileSync(
      path.join(project.cwd, "package.json"),
      JSON.stringify({ type: "module", resolutions }),
    );
    await run(project, "yarn", "add", `@baton/sdk@${sdk}`, `@baton/server@${server}`);

    assert.equal(await run(project, "yarn", "node", "app.js"), OUTPUT);
  });
});

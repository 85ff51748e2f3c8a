import assert from "node:assert/strict";
import { exec } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { describe, it } from "node:test";
import { promisify } from "node:util";

import { aDirectory } from "../../../test/a-directory.ts";
import { aProject } from "../../../test/a-project.ts";
import { aServer, runCli, startCli } from "../../../test/cli.ts";
import { testCleanup } from "../../../test/suite.ts";

const PROJECTS: Record<string, Record<string, string>> = {
  "src/baton-tasks.ts": {
    "package.json": '{ "type": "module", "dependencies": { "zod": "^4.0.0" } }',
    "tsconfig.json": "{}",
    "src/app.ts": "",
  },
  "baton-tasks.ts": {
    "package.json":
      '{ "type": "commonjs", "devDependencies": { "typescript": "5", "jest": "30" } }',
  },
  "baton-tasks.mts": { "package.json": "\uFEFF{\r\n}\r\n", "tsconfig.json": "{}" },
  "lib/baton-tasks.mts": {
    "package.json": "{}",
    "tsconfig.json": `{ "include": ["lib/**/*"], "compilerOptions": {
      // "rootDir": "./src",
      "rootDir": "./lib/", "verbatimModuleSyntax": true } }`,
    "lib/app.ts": "",
  },
  "baton-tasks.js": { "package.json": "{}" },
  "baton-tasks.mjs": {},
};

describe("baton init", () => {
  for (const [file, files] of Object.entries(PROJECTS))
    it(`writes ${file}, and prints commands that work`, async (t) => {
      const cleanup = testCleanup(t);
      const cwd = aProject(cleanup, files);

      const { stdout } = await runCli(cleanup, ["init"], { cwd });

      const [test = "", dev, ...submits] = stdout.match(/(?<=^ {2}).+/gm) ?? [];
      const tested = await promisify(exec)(test, {
        cwd,
        env: { PATH: process.env["PATH"], NODE_OPTIONS: "--conditions=source" },
      });
      assert.match(tested.stdout, /pass 2/);
      assert.equal(dev, `baton dev --watch --tasks ${file}`);
      // The names and inputs are the same in all forms.
      if (file !== "baton-tasks.js") return;
      const env = { BATON_ADDRESS: (await aServer(cleanup)).address };
      await startCli(cleanup, ["worker", "--watch", "--tasks", file], { cwd, env }).line(
        /Loaded revision|Cannot load/,
      );
      let results = "";
      for (const command of submits) {
        const words = command.replaceAll("'", "").split(" ").slice(1);
        results += (await runCli(cleanup, words, { env })).stdout;
      }
      assert.match(results, /Hello, Ada!.*Hello, Ada! Welcome aboard\./s);
    });

  it("prints the same commands when it is repeated", async (t) => {
    const cwd = aProject(t);
    const first = await runCli(t, ["init"], { cwd });

    const { stdout } = await runCli(t, ["init"], { cwd });

    assert.equal(
      stdout,
      first.stdout.replaceAll(/Created (.+)\./g, "Kept $1, which already exists."),
    );
  });

  for (const [file, text, exitCode, message] of [
    ["baton-tasks.mjs", "// mine", 0, /Kept baton-tasks\.mjs/],
    ["package.json", "{", 2, /Cannot read package\.json/],
    ["package.json", "null", 2, /expected an object/],
    ["pyproject.toml", "[project]", 2, /batonq init/],
  ] as const)
    it(`changes nothing where ${file} is ${text}`, async (t) => {
      const cwd = aDirectory(t, { [file]: text });

      const result = await runCli(t, ["init"], { cwd });

      assert.equal(result.exitCode, exitCode);
      assert.match(result.stdout + result.stderr, message);
      assert.deepEqual(readdirSync(cwd), [file]);
      assert.equal(readFileSync(path.join(cwd, file), "utf8"), text);
    });
});

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { promisify } from "node:util";

import { temporaryFolder } from "../test/temporary-folder.ts";

const PROGRAM = `
  import { loadTasks } from ${JSON.stringify(import.meta.resolve("./load-tasks.ts"))};
  try {
    for (const file of process.argv.slice(2)) {
      for (const task of await loadTasks(file)) console.log(task.name, await task.run(null, {}));
    }
  } catch (error) {
    console.log(error.message);
  }`;

/** Loads each tasks.ts and runs its tasks, in a process of its own because the hooks are global. `[target]` is a symlink. */
async function outputOf(files: Readonly<Record<string, string | object>>): Promise<string> {
  await using folder = await temporaryFolder();
  for (const [name, content] of Object.entries({ ...files, "program.mjs": PROGRAM })) {
    const file = join(folder.path, name);
    await mkdir(dirname(file), { recursive: true });
    if (typeof content === "string") await writeFile(file, content);
    else if (Array.isArray(content)) await symlink(String(content[0]), file);
    else await writeFile(file, JSON.stringify(content));
  }
  await symlink(
    join(import.meta.dirname, "../../../node_modules"),
    join(folder.path, "node_modules"),
  );
  const entries = Object.keys(files).filter((name) => name.endsWith("tasks.ts"));
  const words = ["--conditions=source", "program.mjs", ...entries];
  const { stdout } = await promisify(execFile)(process.execPath, words, { cwd: folder.path });
  return stdout.trim();
}

const aTask = (result: string) => `
  import { task } from "@baton/sdk";
  export default task({ name: "a", run: async () => ${result} });`;
const paths = { "@/*": ["./*"] };

describe("loadTasks, TypeScript projects", () => {
  for (const type of ["module", "commonjs", undefined]) {
    it(`compiles enums, decorators, aliases and all forms of import in a package of type ${type}`, async () => {
      const output = await outputOf({
        "app/package.json": { type },
        "app/tsconfig.json": { compilerOptions: { paths, experimentalDecorators: true } },
        "app/kind.ts": "export enum Kind { Card } export interface Shape {}",
        "app/fee/index.ts": "export class Fee { constructor(readonly cents: number) {} }",
        "app/seen.ts": "export const seen: string[] = [];",
        "app/late.ts": "export enum Late { Yes = 'late' }",
        "app/tasks.ts": `
          import { Kind, Shape } from "./kind.js";
          import { Fee } from "./fee";
          import { seen } from "@/seen";
          const noted = (_: Shape, name: string) => void seen.push(name);
          class Till { @noted open() {} }
          ${aTask('[Kind[0], new Fee(5).cents, seen, (await import("@/late.js")).Late.Yes].join()')}`,
      });

      assert.equal(output, "a Card,5,open,late");
    });
  }

  it("gives each project its own aliases, and compiles standard decorators", async () => {
    const project = (name: string) => ({
      [`${name}/tsconfig.json`]: { compilerOptions: { paths } },
      [`${name}/name.ts`]: `export let name; const note = (_, context) => { name = context.name; }; @note class ${name} {}`,
      [`${name}/tasks.ts`]: `import { name } from "@/name"; ${aTask("name")}`,
    });

    assert.equal(await outputOf({ ...project("one"), ...project("two") }), "a one\na two");
  });

  it("runs a top-level await in a package without a type, as Node does", async () => {
    const output = await outputOf({
      "value.ts": "export const value: number = await 5;",
      "tasks.ts": `import { value } from "./value.ts"; ${aTask("value").replaceAll("\n", "")}`,
    });

    assert.equal(output, "a 5");
  });

  for (const type of ["module", undefined]) {
    it(`keeps the text of functions that need no compiler, and runs the file once, in a package of type ${type}`, async () => {
      const output = await outputOf({
        "package.json": { type },
        "late.ts": "export enum Late { Yes = 'late' }",
        "tasks.ts": `
          import { appendFileSync, readFileSync } from "node:fs";
          appendFileSync("runs", "x");
          const sent = () => { const two = (): number => 2; return two(); };
          ${aTask('[Function("return " + sent)()(), readFileSync("runs"), (await import("./late.ts")).Late.Yes].join()')}`,
      });

      assert.equal(output, "a 2,x,late");
    });
  }

  // Node could strip the types of each of these files, and would run them in another way than tsc's output runs.
  const FIELD =
    "class A { v: number; constructor() { this.v = 7; } } export class B extends A { v: number; }";
  const withField = (compilerOptions: object) => ({
    "package.json": { type: "module" },
    "tsconfig.json": { compilerOptions },
    "b.ts": FIELD,
    "tasks.ts": `import { B } from "./b.ts"; ${aTask("new B().v")}`,
  });
  const projects = {
    "keeps inherited fields for an old target": [withField({ target: "ES2020" }), "7"],
    "keeps inherited fields on request": [withField({ useDefineForClassFields: false }), "7"],
    "defines fields for a new target": [withField({ target: "es2022" }), "undefined"],
    "has __dirname in a package without a type": [
      { "tasks.ts": aTask("typeof __dirname") },
      "string",
    ],
    "has require in a package without a type": [
      { "tasks.ts": `const { sep } = require("node:path"); ${aTask("sep")}` },
      "/",
    ],
    "lets an ES module declare its own __dirname": [
      { "tasks.ts": `const __dirname = await import.meta.dirname; ${aTask("typeof __dirname")}` },
      "string",
    ],
    "compiles what is imported while the file runs": [
      {
        "package.json": { type: "module" },
        "late.ts": "export enum Late { Yes = 'late' }",
        "tasks.ts": `const { Late } = await import("./late.js"); ${aTask("Late.Yes")}`,
      },
      "late",
    ],
    "takes the aliases of a link's target": [
      {
        "app/tsconfig.json": { compilerOptions: { paths } },
        "app/name.ts": "export const name = 'linked';",
        "app/real.ts": `import { name } from "@/name"; ${aTask("name")}`,
        "tasks.ts": ["app/real.ts"],
      },
      "linked",
    ],
    "takes the aliases of the referenced project that includes the file": [
      {
        "tsconfig.json": {
          files: [],
          references: [{ path: "./absent" }, { path: "./web" }, { path: "./tsconfig.app.json" }],
        },
        "web/tsconfig.json": { compilerOptions: { paths } },
        "tsconfig.app.json": { compilerOptions: { paths }, include: ["src"] },
        "src/name.ts": "export const name = 'referenced';",
        "src/tasks.ts": `import { name } from "@/src/name"; ${aTask("name")}`,
      },
      "referenced",
    ],
  } as const;
  for (const [name, [files, result]] of Object.entries(projects)) {
    it(name, async () => assert.equal(await outputOf(files), `a ${result}`));
  }

  it("explains a top-level await in CommonJS", async () => {
    const output = await outputOf({
      "package.json": { type: "commonjs" },
      "tasks.ts": `await 5; ${aTask("1")}`,
    });

    assert.match(output, /Top-level await .*tasks\.ts:1\)\. Set "type": "module"/);
  });

  it("reports a broken tsconfig.json only for a file that must be compiled", async () => {
    const output = await outputOf({
      "tsconfig.json": { extends: "./absent.json" },
      "plain-tasks.ts": aTask("1"),
      "tasks.ts": `enum Kind { Card } ${aTask("2")}`,
    });

    assert.match(output, /^a 1\n.*its tsconfig\.json cannot be read: .*absent\.json/);
  });
});

import { posix } from "node:path";

import type { Project } from "./read-project.ts";

export interface StarterFile {
  /** Relative to the project. */
  readonly path: string;
  readonly text: string;
}

export interface Starter {
  readonly tasks: StarterFile;
  readonly test: StarterFile;
  readonly testCommand: string;
}

const NAME = "baton-tasks";

/** A task, a durable function and their test, in the language and module system of a project. */
export function starterFor(project: Project): Starter {
  const stem = posix.join(project.sourceFolder, NAME);
  // Jest and Vitest would collect a `.test` file, and fail because it uses Node's runner.
  const testPath = `${stem}${project.hasOtherTestRunner ? "-" : "."}test.${project.extension}`;
  return {
    tasks: { path: `${stem}.${project.extension}`, text: tasksText(project) },
    test: { path: testPath, text: testText(project) },
    // Node alone runs only ES modules whose types can be stripped. tsx is installed with Baton.
    testCommand: `${isTyped(project) ? "npx tsx" : "node"} --test ${testPath}`,
  };
}

function tasksText(project: Project): string {
  const { hasZod } = project;
  const imports = [importLine(project, "{ durable, task }", "@baton/sdk")];
  if (hasZod) imports.push(importLine(project, "{ z }", "zod"));
  const declare = usesRequire(project) ? "const" : "export const";
  const schema = hasZod ? "\n  input: z.object({ name: z.string().min(1) })," : "";
  const input = isTyped(project) && !hasZod ? "{ name }: { name: string }" : "{ name }";
  return `${imports.join("\n")}

// A task runs as a background job, and is retried if it throws.
${declare} greet = task({
  name: "greet",${schema}
  run: (${input}) => \`Hello, \${name}!\`,
});

// A durable function records each step, and continues from there after a crash.
${declare} welcome = durable({
  name: "welcome",${schema}
  async run(${input}, ctx) {
    const greeting = await ctx.call("greet", greet, { name });
    await ctx.sleep("pause", "1s");
    return ctx.step("compose", () => \`\${greeting} Welcome aboard.\`);
  },
});
${usesRequire(project) ? "\nmodule.exports = { greet, welcome };\n" : ""}`;
}

function testText(project: Project): string {
  // Without esModuleInterop, TypeScript refuses the default import of node:assert.
  return `${importLine(project, "{ strictEqual }", "node:assert")}
${importLine(project, "{ test }", "node:test")}

${importLine(project, "{ testContext, testFunction }", "@baton/sdk/testing")}

${importLine(project, "{ greet, welcome }", `./${NAME}.${project.extension.replace("ts", "js")}`)}

test("greets by name", async () => {
  strictEqual(await greet.run({ name: "Ada" }, testContext()), "Hello, Ada!");
});

test("welcomes after a pause", async () => {
  const run = await testFunction(welcome, { name: "Ada" }, { calls: { greet: () => "Hi!" } });

  await run.skipTime("2s");

  strictEqual(await run.result(), "Hi! Welcome aboard.");
});
`;
}

function importLine(project: Project, names: string, from: string): string {
  return usesRequire(project)
    ? `const ${names} = require("${from}");`
    : `import ${names} from "${from}";`;
}

function usesRequire(project: Project): boolean {
  return !project.isModule && !isTyped(project);
}

function isTyped({ extension }: Project): boolean {
  return extension.endsWith("ts");
}

/**
 * Checks the blocks that say `go check` with `go vet`. Each is a whole file of the module `example.com/shop`. One that begins with a file's
 * name in a comment, `// tasks/tasks.go`, is that file: other blocks of its document can import its package.
 */
import { globSync, readFileSync } from "node:fs";
import { copyFile, mkdir, mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

import { runTool, type ToolResult } from "../gates/run-tool.ts";
import { readMarkdown } from "./markdown.ts";

export const EXAMPLE_MODULE = "example.com/shop";
const SDK_MODULE = "baton.invalid/baton.git/go";

/** Writes the blocks of a document as the files of a module. @returns how many there are */
export async function writeGoBlocks(
  root: string,
  document: string,
  directory: string,
): Promise<number> {
  const blocks = readMarkdown(readFileSync(join(root, document), "utf8")).fences.filter(
    ({ language, words }) => language === "go" && words.includes("check"),
  );
  for (const { line, text } of blocks) {
    const name = /^\/\/ ([\w/]+\.go)\n/.exec(text)?.[1] ?? `block${line}/block.go`;
    const file = join(directory, name);
    await mkdir(dirname(file), { recursive: true });
    // The directive makes Go's messages name the lines of the document.
    await writeFile(file, `//line ${join(root, document)}:${line + 1}\n${text}\n`);
  }
  return blocks.length;
}

/** One result for each document with such blocks. */
export async function checkGoBlocks(root: string, go: string): Promise<ToolResult[]> {
  const results: ToolResult[] = [];
  const exclude = ["**/{node_modules,dist}"];
  for (const document of globSync("**/*.md", { cwd: root, exclude }).sort()) {
    await using directory = await mkdtempDisposable(join(tmpdir(), "baton-go-docs-"));
    if ((await writeGoBlocks(root, document, directory.path)) === 0) continue;
    // With the SDK's own requirements, the examples need no lookup of versions.
    const manifest = readFileSync(join(root, "go/go.mod"), "utf8").replace(
      SDK_MODULE,
      EXAMPLE_MODULE,
    );
    const sdk = `require ${SDK_MODULE} v0.0.0\nreplace ${SDK_MODULE} => ${JSON.stringify(join(root, "go"))}\n`;
    await writeFile(join(directory.path, "go.mod"), manifest + sdk);
    await copyFile(join(root, "go/go.sum"), join(directory.path, "go.sum"));
    results.push(await runTool(root, [go, "vet", "./..."], { directory: directory.path }));
  }
  return results;
}

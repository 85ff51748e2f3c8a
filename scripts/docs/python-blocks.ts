/**
 * Type-checks the blocks that say `python check`. One that begins with a file's name in a comment, `# shop/tasks.py`, is that file:
 * other blocks of its document can import it.
 */
import { globSync, readFileSync } from "node:fs";
import { mkdir, mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

import { runTool, type ToolResult } from "../gates/run-tool.ts";
import { readMarkdown } from "./markdown.ts";

/** Examples may omit annotations. In the file, because other flags would void mypy's cache of the SDK. */
const LENIENCE =
  "# mypy: allow-untyped-defs, allow-incomplete-defs, allow-untyped-calls, allow-any-generics";

/** One result for each document with such blocks. */
export async function checkPythonBlocks(root: string, python: string): Promise<ToolResult[]> {
  const results: ToolResult[] = [];
  const exclude = ["**/{node_modules,dist}"];
  for (const document of globSync("**/*.md", { cwd: root, exclude }).sort()) {
    const blocks = readMarkdown(readFileSync(join(root, document), "utf8")).fences.filter(
      ({ language, words }) => language === "python" && words.includes("check"),
    );
    if (blocks.length === 0) continue;
    await using directory = await mkdtempDisposable(join(tmpdir(), "baton-python-docs-"));
    const names = new Set<string>();
    for (const { line, text } of blocks) {
      const own = /^# ([\w/]+\.py)\n/.exec(text)?.[1];
      const name = own === undefined || names.has(own) ? `block_${line}.py` : own;
      const file = join(directory.path, name);
      names.add(name);
      await mkdir(dirname(file), { recursive: true });
      if (name.includes("/")) await writeFile(join(dirname(file), "__init__.py"), "");
      // On the lines that it has in its document.
      await writeFile(file, `${LENIENCE}${"\n".repeat(line)}${text}\n`);
    }
    const { isOk, output } = await runTool(root, [python, "-m", "mypy", directory.path]);
    results.push({ isOk, output: output.replaceAll(/^\S*baton-python-docs-[^:]*/gm, document) });
  }
  return results;
}

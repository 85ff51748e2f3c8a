/** The tools for the manual. They read the installed files, and need no server. */
import type { McpServer } from "@modelcontextprotocol/server";
import { z } from "zod";

import { readPages, type Pages } from "../../manual/pages.ts";
import { passagesOf } from "../../manual/passages.ts";
import { createSearch, type Search } from "../../manual/search.ts";
import { sectionsOf } from "../../manual/sections.ts";
import { textResult } from "./client-tool.ts";
import { ANSWER_CHARACTERS_MAX } from "./untrusted-json.ts";

/** Leaves room for the line that says how to go on. */
const PART_CHARACTERS_MAX = ANSWER_CHARACTERS_MAX - 100;
const annotations = { readOnlyHint: true, openWorldHint: false };

export function addManualTools(server: McpServer): void {
  const pages = readPages();
  let search: Search | undefined;
  server.registerTool(
    "search_manual",
    {
      description: "Finds sections in the manual of the installed Baton, by a question or a name.",
      inputSchema: z.strictObject({ query: z.string().min(1).max(1_000) }),
      annotations,
    },
    ({ query }) => {
      search ??= createSearch(passagesOf(pages));
      const hits = search(query).map(
        ({ page, anchor, title, excerpt }) => `- [${title}](${page}#${anchor}): ${excerpt}`,
      );
      return textResult(hits.join("\n") || "Nothing found. read_manual lists all pages.");
    },
  );
  server.registerTool(
    "read_manual",
    {
      description: "Reads a page or section of the manual. Without a page, it lists all pages.",
      inputSchema: z.strictObject({
        page: z
          .string()
          .max(200)
          .default("README.md")
          .describe("such as jobs.md, or jobs.md#run-workers"),
        offset: z.int().min(0).default(0).describe("characters to skip"),
      }),
      annotations,
    },
    ({ page, offset }) => {
      const text = markdownAt(pages, page);
      const end = offset + PART_CHARACTERS_MAX;
      const more = end < text.length ? `\n\n[Continue with offset ${end}.]` : "";
      return textResult(text.slice(offset, end) + more);
    },
  );
}

/** A section includes those below it. The library turns a thrown error into an answer. */
function markdownAt(pages: Pages, link: string): string {
  const [path = "", wanted] = link.replace(/^(.*\bdocs|\.\.?)\//, "").split("#");
  const page = pages.get(`${path.replace(/\.(html|md)$/, "")}.md`);
  if (page === undefined) throw new Error(`Page "${path}" not found. Call search_manual.`);
  if (wanted === undefined) return page;
  const sections = sectionsOf(page);
  const first = sections.find(({ anchor }) => anchor === wanted);
  if (first === undefined)
    throw new Error(`Section "${wanted}" not found. Read ${path} without it.`);
  const rest = sections.slice(sections.indexOf(first));
  const end = rest.findIndex((section) => section !== first && section.level <= first.level);
  return rest
    .slice(0, end === -1 ? undefined : end)
    .map(({ text }) => text)
    .join("");
}

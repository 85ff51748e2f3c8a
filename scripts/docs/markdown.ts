/** As much of Markdown as the checks need: headings, links, code spans and fenced blocks, each with its line. */
import MarkdownIt, { type Token } from "markdown-it";

import { sectionsOf } from "../../packages/server/src/manual/sections.ts";

/** A fenced block: "```ts run" has language ts and word run. */
export interface Fence {
  readonly line: number;
  readonly language: string;
  readonly words: readonly string[];
  readonly text: string;
}

export interface Located {
  readonly line: number;
  readonly text: string;
}

export interface Markdown {
  /** As written, with their `#` and code spans. */
  readonly headings: readonly Located[];
  /** What `#…` in a link may name. */
  readonly anchors: ReadonlySet<string>;
  /** Targets of links and images. */
  readonly links: readonly Located[];
  readonly codeSpans: readonly Located[];
  readonly fences: readonly Fence[];
}

const parser = new MarkdownIt({ html: true });

/** Reads a document. Code in fences and spans holds no links. */
export function readMarkdown(source: string): Markdown {
  const lines = source.split("\n");
  const tokens = locatedTokens(source);
  const find = (textsOf: (token: Token, line: number) => readonly string[]): Located[] =>
    tokens.flatMap(({ token, line }) => textsOf(token, line).map((text) => ({ line, text })));
  const named = tokens.flatMap(({ token }) => inHtml(token, /<a\s+(?:id|name)="([^"]+)"/g));
  return {
    headings: find(({ type }, line) => (type === "heading_open" ? [lines[line - 1] ?? ""] : [])),
    anchors: new Set([...sectionsOf(source).map(({ anchor }) => anchor), ...named]),
    links: find(targetsOf),
    codeSpans: find(({ type, content }) => (type === "code_inline" ? [content] : [])),
    fences: tokens
      .filter(({ token }) => token.type === "fence")
      .map(({ token, line }) => fenceOf(token, line, lines)),
  };
}

/** The library knows only the lines of blocks, so the line breaks inside a block are counted. */
function locatedTokens(source: string): readonly { token: Token; line: number }[] {
  let line = 1;
  return parser
    .parse(source, {})
    .flatMap((block) => [block, ...(block.children ?? [])])
    .map((token) => {
      if (token.map !== null) line = token.map[0] + 1;
      if (token.type === "softbreak" || token.type === "hardbreak") line += 1;
      return { token, line };
    });
}

function targetsOf(token: Token): readonly string[] {
  const target = token.attrGet("href") ?? token.attrGet("src");
  return target === null
    ? inHtml(token, /<(?:a|img)\s[^>]*(?:href|src)="([^"]+)"/g)
    : [String(target)];
}

/** The first group of each match, if the token is HTML. */
function inHtml({ type, content }: Token, pattern: RegExp): readonly string[] {
  if (!type.startsWith("html_")) return [];
  return [...content.matchAll(pattern)].map(([, value = ""]) => value);
}

function fenceOf(
  { info, content, map, markup }: Token,
  line: number,
  lines: readonly string[],
): Fence {
  // Markdown lets a block without an end run to the end of the document, which would hide the rest from the checks.
  const lastLine = map?.[1] ?? line;
  if (lastLine === line || lines[lastLine - 1]?.includes(markup) !== true)
    throw new Error(`The code block of line ${line} has no end.`);
  const [language = "", ...words] = info.trim().split(/\s+/);
  return { line, language, words, text: content.replace(/\n$/, "") };
}

/** A table with one cell of each row for each heading. */
export function markdownTable(
  head: readonly string[],
  rows: readonly (readonly (string | undefined)[])[],
): string {
  const cell = (text = ""): string => text.replaceAll(/\s+/g, " ").replaceAll("|", "\\|").trim();
  const line = (row: readonly (string | undefined)[]): string =>
    `| ${head.map((_, index) => cell(row[index])).join(" | ")} |`;
  return [line(head), `|${"---|".repeat(head.length)}`, ...rows.map(line)].join("\n");
}

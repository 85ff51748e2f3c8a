/** Pages, cut at their headings. */
import Slugger from "github-slugger";

export interface Section {
  readonly title: string;
  /** 1 for `#`. */
  readonly level: number;
  readonly anchor: string;
  /** Markdown, from its heading to the next one of any level. */
  readonly text: string;
}

/** Text before the first heading is left out. */
export function sectionsOf(markdown: string): readonly Section[] {
  const matches = markdown.matchAll(/^ *(`{3,})[^]*?^ *\1|^(#{1,6}) (.+)/gm);
  const headings = [...matches].filter(([, fence]) => fence === undefined);
  const slugger = new Slugger();
  return headings.map(({ 2: marks = "", 3: title = "", index }, position) => ({
    title: plainText(title),
    level: marks.length,
    anchor: slugger.slug(withoutLinks(title)),
    text: markdown.slice(index, headings[position + 1]?.index),
  }));
}

/** Keeps the text of each link. */
export function withoutLinks(markdown: string): string {
  return markdown.replaceAll(/!?\[([^\]]*)\]\([^)]*\)/g, "$1");
}

/** One line without markup. */
export function plainText(markdown: string): string {
  return withoutLinks(markdown)
    .replaceAll(/<!--.*?-->|<\/?a\b[^>]*>|^\|[-| :]+$|[`*\\]/gm, "")
    .replaceAll(/[\s|]+/g, " ")
    .replaceAll("&lt;", "<")
    .trim();
}

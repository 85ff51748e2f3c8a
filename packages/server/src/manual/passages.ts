/** What the search knows of the manual. */
import { posix } from "node:path";

import { contentsOf } from "./contents.ts";
import type { Pages } from "./pages.ts";
import type { Passage } from "./search.ts";
import { plainText, sectionsOf } from "./sections.ts";

/** By part of the contents; the others weigh 1. A question is usually best answered by a guide. */
const WEIGHTS: Readonly<Record<string, number>> = { Migrate: 0.8, Reference: 0.7 };
const UNLISTED_WEIGHT = 0.4;
const CODE_BLOCK = /^ *```[^]*?^ *```/gm;

/** One passage for each section. */
export function passagesOf(pages: Pages): readonly Passage[] {
  const contents = contentsOf(pages);
  const labels = linkLabels(pages);
  return [...pages].flatMap(([page, markdown]) => {
    if (page === "README.md") return [];
    const chapter = contents.find(({ target }) => target.split("#")[0] === page);
    const sections = sectionsOf(markdown);
    return sections.map(({ title, anchor, text }, index) => ({
      page,
      anchor,
      pageTitle: sections[0]?.title ?? page,
      title,
      about: (index === 0
        ? [chapter?.summary, ...(labels.get(page) ?? [])]
        : [...(labels.get(`${page}#${anchor}`) ?? [])]
      ).join(" "),
      text: plainText(text.replace(/.*/, "").replaceAll(CODE_BLOCK, "")),
      code: [...new Set(text.match(CODE_BLOCK)?.join(" ").match(/\w+/g))].join(" "),
      weight: chapter === undefined ? UNLISTED_WEIGHT : (WEIGHTS[chapter.part] ?? 1),
    }));
  });
}

/** The words by which pages refer to a page or section, by its path and anchor. */
function linkLabels(pages: Pages): ReadonlyMap<string, ReadonlySet<string>> {
  const labels = new Map<string, Set<string>>();
  for (const [page, markdown] of pages) {
    for (const [, label = "", link = ""] of markdown.matchAll(/\[([^\]]+)\]\(([^)]+)\)/g)) {
      const target = link.startsWith("#") ? page + link : posix.join(posix.dirname(page), link);
      labels.set(target, (labels.get(target) ?? new Set<string>()).add(label.toLowerCase()));
    }
  }
  return labels;
}

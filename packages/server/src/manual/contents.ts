/** The table of contents, which README.md of the manual is. */
import type { Pages } from "./pages.ts";
import { plainText, sectionsOf } from "./sections.ts";

export interface Chapter {
  /** The heading above it, such as `Guides`. */
  readonly part: string;
  /** The first cell of its row in a table, or else the subheading above it. */
  readonly subject: string | undefined;
  readonly title: string;
  /** Relative to the manual. */
  readonly target: string;
  /** What follows the colon of its line; may be empty. */
  readonly summary: string;
}

/** One chapter for each link in a list or table. */
export function contentsOf(pages: Pages): readonly Chapter[] {
  const sections = sectionsOf(pages.get("README.md") ?? "");
  return sections.flatMap(({ title, level, text }, position) =>
    (text.match(/^[-|] .*/gm) ?? []).flatMap((line) =>
      [...line.matchAll(/\[([^\]]+)\]\(([^)]+)\)/g)].map(
        ({ 1: label = "", 2: target = "", index }) => ({
          part: sections.slice(0, position + 1).findLast((above) => above.level < 3)?.title ?? "",
          subject: /^\| (.+?) \|/.exec(line)?.[1] ?? (level === 3 ? title : undefined),
          // A label such as "their repairs" means nothing outside of its sentence.
          title: /^[^a-z]/.test(label)
            ? label
            : (sectionsOf(pages.get(target) ?? "")[0]?.title ?? label),
          target,
          summary: plainText(/\): (.*)/.exec(line.slice(index))?.[1] ?? ""),
        }),
      ),
    ),
  );
}

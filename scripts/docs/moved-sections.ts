/** GitHub cannot redirect, so each former anchor stays on its page, beside a link to the new place. */
import { MOVES } from "../../packages/server/src/manual/moves.ts";
import { readPages, type Pages } from "../../packages/server/src/manual/pages.ts";
import { sectionsOf } from "../../packages/server/src/manual/sections.ts";

/** The texts of the pages that sections have left, by their paths. */
export function pagesWithMoves(): ReadonlyMap<string, string> {
  const pages = readPages();
  return new Map(
    Object.entries(MOVES).map(([page, moves]) => {
      const byTarget = Map.groupBy(Object.entries(moves), ([, target]) => target);
      const links = [...byTarget].map(([target, own]) => {
        const title = titleAt(pages, target);
        if (title === undefined) throw new Error(`${target} does not exist. Update moves.ts.`);
        const anchors = own.map(([anchor]) => {
          if (titleAt(pages, `${page}#${anchor}`) === undefined) return `<a id="${anchor}"></a>`;
          throw new Error(`${page}#${anchor} exists. Remove it from moves.ts.`);
        });
        return `${anchors.join("")}[${title}](${target})`;
      });
      const text = pages.get(page);
      const whole =
        text === undefined
          ? marked(`# This page has moved\n\n- ${links.join("\n- ")}`)
          : `${text}\n${marked(`See also: ${links.join(",\n")}.`)}`;
      return [`docs/${page}`, whole];
    }),
  );
}

function marked(text: string): string {
  return `<!-- moved:begin -->\n\n${text}\n\n<!-- moved:end -->\n`;
}

function titleAt(pages: Pages, link: string): string | undefined {
  const [page = "", wanted] = link.split("#");
  return sectionsOf(pages.get(page) ?? "").find(({ anchor }) => anchor === wanted)?.title;
}

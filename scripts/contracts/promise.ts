/** Decides which changes of a public surface break the promise to the programs of the last release. See contracts/README.md. */
import { git, LAST_RELEASE } from "../revisions.ts";
import type { Change } from "./surface.ts";

/** The user docs are the Markdown files here, without the records of decisions. */
const USER_DOCS = [
  "README.md",
  "python/README.md",
  ":(glob)packages/*/README.md",
  "docs/*.md",
  ":!docs/adr",
];

export interface Texts {
  /** Of the last release. Absent in a shallow clone, where every name counts as shown. */
  readonly docs: string | undefined;
  readonly changelog: string;
}

export function lastUserDocs(root: string): Promise<string> {
  return git(root, "grep", "-h", "", LAST_RELEASE.commit, "--", ...USER_DOCS);
}

/** The changes that need an upgrade step, and have none. */
export function brokenPromises(
  changes: readonly Change[],
  { docs, changelog }: Texts,
): readonly string[] {
  const shown = docs === undefined ? undefined : new Set(wordsOf(docs));
  const spans = upgradeSteps(changelog).match(/`[^`]+`/g) ?? [];
  const named = spans.map((span) => ` ${wordsOf(span).join(" ")} `);
  return changes
    .filter(({ name, hitsAll }) => {
      const words = wordsOf(name);
      const isUnseen = !hitsAll && shown !== undefined && !words.every((word) => shown.has(word));
      return !isUnseen && !named.some((span) => span.includes(` ${words.join(" ")} `));
    })
    .map(
      ({ text, name }) =>
        `${text}. Undo that, or name \`${name}\` in the changelog's upgrade steps`,
    );
}

/** The section "Upgrade steps" of the unreleased version, with its subsections. */
function upgradeSteps(changelog: string): string {
  const unreleased = changelog.split(/^## /m).find((one) => one.startsWith("[Unreleased]")) ?? "";
  return unreleased.split(/^### /m).find((one) => one.startsWith("Upgrade steps")) ?? "";
}

/** A setting has one word as a key, `http_port`, and as a variable, `BATON_HTTP_PORT`. */
function wordsOf(text: string): readonly string[] {
  return (text.match(/[\w$-]+/g) ?? []).map((word) =>
    word.startsWith("BATON_") ? word.slice("BATON_".length).toLowerCase() : word,
  );
}

/** What coding assistants read: llms.txt (llmstxt.org) and a skill (agentskills.io), both made of the manual. */
import { VERSION } from "../../packages/server/src/base/version.ts";
import { contentsOf } from "../../packages/server/src/manual/contents.ts";
import { readPages, type Pages } from "../../packages/server/src/manual/pages.ts";
import { sectionsOf, withoutLinks } from "../../packages/server/src/manual/sections.ts";

const ABOUT =
  "Baton runs background jobs, cron schedules and durable workflows on PostgreSQL, with workers in TypeScript (@baton/sdk) and Python (batonq).";

/** The sections that the skill repeats. Their code blocks keep their marks, so the gates check them there too. */
const SKILL_SECTIONS = [
  "choosing.md#job-function-or-graph",
  "jobs.md#jobs-and-workers",
  "jobs.md#handle-failures",
  "jobs.md#when-all-retries-of-a-job-have-failed",
  "jobs.md#make-handlers-idempotent",
  "functions.md#durable-functions",
  "functions.md#a-crash-step-by-step",
  "python.md#a-first-task",
  "python.md#durable-functions",
  "schedules.md#in-your-code",
  "troubleshooting.md#jobs-and-workers",
];

const SKILL_HEAD = `---
name: baton
description: ${ABOUT} Use it to write, test or debug tasks, workers, schedules, durable functions and workflows in a project that has one of these packages.
---

# Baton ${VERSION}

These excerpts are generated from the manual. For anything else, do not guess the API. Call \`search_manual\` of \`baton mcp\`, or read \`llms.txt\`
and the pages beside it, in \`node_modules/@baton/sdk/dist/docs\` or in the folder \`docs\` of the Python package \`batonq\`.`;

/** Their texts by their paths. */
export function assistantFiles(): ReadonlyMap<string, string> {
  const pages = readPages();
  const excerpts = SKILL_SECTIONS.map((link) => excerpt(pages, link));
  return new Map([
    ["docs/llms.txt", llmsText(pages)],
    ["docs/skills/baton/SKILL.md", `${[SKILL_HEAD, ...excerpts].join("\n\n")}\n`],
  ]);
}

function llmsText(pages: Pages): string {
  const chapters = contentsOf(pages).filter(({ target }) => pages.has(target.replace(/#.*/, "")));
  const parts = [...Map.groupBy(chapters, ({ part }) => part)].map(([part, own]) => {
    const lines = own.map(({ title, target, summary, subject }) =>
      [`- [${title}](${target})`, summary || subject].filter(Boolean).join(": "),
    );
    return `## ${part}\n\n${lines.join("\n")}\n`;
  });
  return [`# Baton ${VERSION}\n`, `> ${ABOUT}\n`, ...parts].join("\n");
}

/** Without links and pictures, since users copy the skill to a folder of their own. */
function excerpt(pages: Pages, link: string): string {
  const [page = "", wanted] = link.split("#");
  const section = sectionsOf(pages.get(page) ?? "").find(({ anchor }) => anchor === wanted);
  if (section === undefined)
    throw new Error(`The skill needs the section ${link}. Update assistant-files.ts.`);
  const parts = section.text
    .replace(/.*/, "")
    .replaceAll(/^!\[.*\n+/gm, "")
    .split(/(^```[^]*?^```)/m);
  const body = parts.map((part) => (part.startsWith("```") ? part : withoutLinks(part))).join("");
  return `## ${section.title} (${page})\n\n${body.trim()}`;
}

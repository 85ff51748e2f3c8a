/** Readers copy examples, so an example with an original import would give a new program the old defaults. See docs/defaults.md. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";

import type { Markdown } from "./markdown.ts";

/** These pages are about older programs. */
const EXEMPT = /^(?:CHANGELOG\.md|docs\/(?:adr\/|upgrading|defaults\.md|older-functions\.md))/;
const EXAMPLES = "examples/**/*.{ts,tsx,mjs,py}";
/** Code that Baton writes or shows to a new user. */
const TEMPLATES = [
  "packages/server/src/cli/init/starter.ts",
  "packages/dashboard/src/screens/jobs/first-task.tsx",
  "python/src/batonq/dev/starter.py",
];
const ORIGINAL_IMPORTS = [
  /(?:from |require\(|import\(|importLine\(.*)["']@baton\/(?:sdk|server)(?:\/(?:ai|fetch|testing))?["']/,
  /\bfrom batonq(?:\.(?:django|outbox|testing))? import (?!v2\b)|^\s*import batonq(?!\.v2)/,
  /batonq\.django\.BatonBackend/,
];
const OLD_SWITCH = /secrets_?in_?text|BATON_STRICT|--full-prune/i;

export function oldDefaultsProblems(
  root: string,
  documents: ReadonlyMap<string, Markdown>,
): readonly string[] {
  const examples = globSync(EXAMPLES, {
    cwd: root,
    exclude: (name) => /(?:^|\/)(?:node_modules|dist)$/.test(name),
  });
  return [
    ...[...documents]
      .filter(([file]) => !EXEMPT.test(file))
      .flatMap(([file, { fences }]) =>
        fences.flatMap(({ text, line }) => problemsIn(file, text, line + 1)),
      ),
    ...[...examples, ...TEMPLATES].flatMap((file) =>
      problemsIn(file, readFileSync(join(root, file), "utf8"), 1),
    ),
  ];
}

function problemsIn(file: string, code: string, firstLine: number): readonly string[] {
  return code.split("\n").flatMap((line, index) => {
    const place = `${file}:${firstLine + index}`;
    if (ORIGINAL_IMPORTS.some((pattern) => pattern.test(line)))
      return [
        `${place}: imports the original defaults; use the v2 import that docs/defaults.md lists`,
      ];
    const [name] = OLD_SWITCH.exec(line) ?? [];
    return name === undefined
      ? []
      : [`${place}: ${name} only turns off an old default; use a v2 import instead`];
  });
}

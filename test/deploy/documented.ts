/** What tests take from the manual and from deploy/, so that they run what users run. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";

export const ROOT = path.resolve(import.meta.dirname, "../..");

/** The only code block of a page in docs/ that contains `text`. */
export function documentedBlock(page: string, text: string): string {
  const markdown = readFileSync(path.join(ROOT, "docs", page), "utf8");
  const [block, ...others] = [...markdown.matchAll(/^```.+\n([^]+?)^```/gm)]
    .map(([, code = ""]) => code)
    .filter((code) => code.includes(text));
  assert.ok(block !== undefined && others.length === 0, `Expected one block with ${text}`);
  return block;
}

/** All queries of the Grafana dashboard, with the `$__rate_interval` of a 15 s scrape interval. */
export function panelQueries(): readonly string[] {
  const text = readFileSync(path.join(ROOT, "deploy/grafana/dashboards/baton.json"), "utf8");
  const queries = [...text.matchAll(/"expr": (".*")/g)].map(([, json = '""']) =>
    String(JSON.parse(json)),
  );
  assert.ok(queries.length > 0);
  return queries.map((query) => query.replaceAll("$__rate_interval", "1m"));
}

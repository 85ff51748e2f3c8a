/** Reads what the commands of the specifications print. */
import assert from "node:assert/strict";

import { panelQueries } from "../deploy/documented.ts";

export function idIn(output: string): string {
  const [id] = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/.exec(output) ?? [];
  assert(id !== undefined, output);
  return id;
}

/** The metrics of a server that the Grafana dashboard reads, and that a scrape after a job lacks. */
export function missingForGrafana(scrape: string): readonly string[] {
  const names = panelQueries().flatMap((query) => query.match(/\bbaton_\w*[a-z]\b/g) ?? []);
  assert.ok(names.length > 0);
  const isServed = (name: string): boolean =>
    [name, name.replace(/_(bucket|sum|count)$/, "")].some((one) =>
      scrape.includes(`# TYPE ${one} `),
    );
  // Those of workers are on the workers' own ports, and errors are counted from the first one.
  const isExcused = /^baton_(worker_(?!heartbeats_total|job_capacity)|rpc_errors_total)/;
  return [...new Set(names)].filter((name) => !isExcused.test(name) && !isServed(name));
}

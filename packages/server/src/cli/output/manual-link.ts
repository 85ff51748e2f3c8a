/** Links from the output of commands to the manual. A page is a path in it, with an optional anchor. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

import { manualDirectory } from "../../manual/pages.ts";

export const HOLDS_PAGE = "troubleshooting.md#reasons";

/** The manual's page for each finding, by the name of its check or by that name's part before a colon. */
export const FINDING_PAGES: ReadonlyMap<string, string> = new Map([
  ["risk", "troubleshooting.md#work-at-risk"],
  ["risk: loop_stalled", "troubleshooting.md#background-loops"],
  ["risk: loop_failing", "troubleshooting.md#background-loops"],
  ["risk: item_set_aside", "troubleshooting.md#quarantined-items"],
  ["risk: item_given_up", "troubleshooting.md#quarantined-items"],
  ["risk: worker_missing", "jobs.md#run-workers"],
  ["risk: task_name_shared", "python-reference.md#task-names"],
  ["risk: code_version_missing", "function-reference.md#a-version-without-a-worker"],
  ["risk: runs_of_older_form", "upgrading.md#runs-of-the-older-function-form"],
  ["risk: polled_before_restore", "postgresql.md#after-a-restore"],
  ["risk: value_lost", "values.md#s3"],
  ["risk: outbox_closed", "server-reference.md#checks-at-start"],
  ["risk: outbox_outdated", "server-reference.md#checks-at-start"],
  ["publication", "postgresql.md#logical-replication"],
  ["read_replica", "postgresql.md#read-replica"],
  ["database_url", "server-reference.md#parameters-of-libpq"],
  ["tls", "security.md#public-addresses"],
  ["cluster", "compatibility.md#joining-a-cluster"],
  ["connection", "postgresql.md#your-own-postgresql"],
  ...["pooler", "pool_size", "max_connections"].map(
    (check) => [check, "postgresql.md#connections"] as const,
  ),
  ...["old_snapshot", "prepared_transaction", "replication_slot"].map(
    (check) => [check, "monitoring.md#batonoldsnapshot"] as const,
  ),
  ...[
    ...["fsync", "full_page_writes", "synchronous_commit", "synchronous_standby", "autovacuum"],
    ...["track_counts", "sslmode", "encoding", "read_only", "privileges", "pg_read_all_stats"],
  ].map((check) => [check, "server-reference.md#checks-at-start"] as const),
]);

/** The page for a finding of `doctor`. */
export function findingPage(check: string): string {
  return (
    FINDING_PAGES.get(check) ?? FINDING_PAGES.get(check.replace(/:.*/, "")) ?? "troubleshooting.md"
  );
}

/** @returns undefined for a code without a section, such as one of wrong usage */
export function errorPage(code: string): string | undefined {
  const file = join(manualDirectory(), "errors.md");
  // Tools that shrink images remove Markdown from node_modules.
  const isListed = existsSync(file) && readFileSync(file, "utf8").includes(`### \`${code}\``);
  return isListed ? `errors.md#${code}` : undefined;
}

/**
 * A line that links to the site where its URL is known, and otherwise to the installed file.
 *
 * @param address of gRPC; undefined if no server has answered
 */
export function manualLine(page: string, address: string | undefined): string {
  const usual =
    address === "localhost:9000"
      ? "http://localhost:8080"
      : /^https?:\/\/.*/.exec(address ?? "")?.[0];
  const site = process.env["BATON_URL"] || process.env["BATON_PUBLIC_URL"] || usual;
  if (address === undefined || site === undefined)
    return `See ${pathToFileURL(manualDirectory()).href}/${page}`;
  return `See ${site.replace(/\/*(,.*)?$/, "")}/docs/${page.replace(".md", ".html")}`;
}

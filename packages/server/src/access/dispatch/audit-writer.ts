/** Writes the audit log. A link is one batch of records in a server's hash chain: see domain/audit.ts. */
import { appendFile } from "node:fs/promises";

import type { Database } from "../../db/db.ts";
import { withPatientRetry } from "../../db/retry.ts";
import type { AuditLink } from "../domain/audit.ts";
import { auditInsert } from "../store/audit.ts";

/**
 * @param target `database`, `stdout`, or the path of a file, which gets one line of JSON for each link
 * @returns a function that resolves when the link is kept
 */
export function auditWriter(target: string, db: Database): (link: AuditLink) => Promise<void> {
  if (target === "database") return (link) => withPatientRetry(db, () => auditInsert(db, link));
  if (target !== "stdout") return (link) => appendFile(target, lineOf(link), { mode: 0o600 });
  return (link) =>
    new Promise((resolve, reject) => {
      process.stdout.write(lineOf(link), (error) => {
        if (error) reject(error);
        else resolve();
      });
    });
}

/** With the records as text: their hash is over exactly these bytes. */
function lineOf(link: AuditLink): string {
  return `${JSON.stringify({ audit: link })}\n`;
}

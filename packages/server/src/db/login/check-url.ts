/** The findings about a database's connection string. */
import type { Finding } from "../../base/finding.ts";
import { hostsOf } from "../connection-string.ts";
import type { Database } from "../db.ts";
import { otherTargetsOf } from "./other-target.ts";

/** @param isInstalled the database that Baton has reached has Baton's schema */
export async function checkUrl(
  db: Pick<Database, "url" | "unverifiedSslMode" | "ignoredParameters">,
  isInstalled: boolean,
): Promise<readonly Finding[]> {
  const url = db.url();
  const targets = url === undefined ? [] : await otherTargetsOf(url);
  const findings = targets.map(({ message, remedy, isCertain }): Finding => ({
    severity: isCertain && !isInstalled ? "error" : "warning",
    check: "database_url",
    message,
    remedy,
  }));
  if (db.ignoredParameters.length > 0)
    findings.push({
      severity: "warning",
      check: "database_url",
      message: `DATABASE_URL has parameters that Baton ignores. ${db.ignoredParameters.join(" ")}`,
      remedy: "Correct or remove them, unless other programs need them in the same URL.",
    });
  if (db.unverifiedSslMode !== undefined)
    findings.push({
      severity: "warning",
      check: "sslmode",
      message: `sslmode=${db.unverifiedSslMode} does not verify that the server is the one in DATABASE_URL.`,
      remedy: "Use sslmode=verify-full, with sslrootcert if its CA is private.",
    });
  return findings;
}

/** The same for a database that is not Baton's own, where nothing is refused. @throws AppError invalid_config */
export async function urlWarnings(connectionString: string): Promise<readonly string[]> {
  const [host] = hostsOf(connectionString);
  const targets = host === undefined ? [] : await otherTargetsOf(host.url);
  return [
    ...targets.map(({ message, remedy }) => `${message} ${remedy}`),
    ...(host?.ignored ?? []),
  ];
}

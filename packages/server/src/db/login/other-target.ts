/**
 * Finds the URLs with which psql reaches another database than Baton does. The driver ignores `dbname`, `hostaddr` and `service` in a URL,
 * and releases have stored their data wherever that led. To honour these parameters would move such an installation to another database,
 * where all its jobs are missing. So Baton stays where it is and warns, and refuses to create a new installation there.
 *
 * Keywords and SQLAlchemy's URLs are not affected: database-url.ts has always applied these parameters for them.
 */
import { lookup } from "node:dns/promises";

import pg from "pg";

import type { Finding } from "../../base/finding.ts";
import { UrlParameters } from "./libpq-parameters.ts";

export interface OtherTarget extends Pick<Finding, "message" | "remedy"> {
  /** False: psql may reach the same database. */
  readonly isCertain: boolean;
}

/** @param url of one host, as the driver gets it */
export async function otherTargetsOf(
  url: string,
  environment: NodeJS.ProcessEnv = process.env,
): Promise<readonly OtherTarget[]> {
  const { given } = new UrlParameters(url);
  const { host, database } = new pg.Client({ connectionString: url });
  const [name, addresses] = [given.get("dbname"), given.get("hostaddr")];
  const found: OtherTarget[] = [];
  if (name && name !== database)
    found.push({
      message: `The URL has the parameter dbname=${name}, which psql follows, but Baton connects to the database "${database}".`,
      remedy: `Name the database in the path of the URL, and remove the parameter. Keep "${database}" if that database has your jobs.`,
      isCertain: true,
    });
  if (addresses && !(await isAmong(host, addresses)))
    found.push({
      message: `The URL has the parameter hostaddr=${addresses}, which psql follows, but Baton connects to the host "${host}".`,
      remedy: `To use that address, write the connection string as keywords: host=${host} hostaddr=${addresses} dbname=… Otherwise remove the parameter.`,
      isCertain: true,
    });
  const remedy = "Put the host, the port, the database and the TLS settings into the URL itself.";
  if (given.has("service"))
    found.push({
      message: `The URL names a service, but Baton reads no service files. It connects to the database "${database}" on "${host}".`,
      remedy,
      isCertain: !/^[^?]*\/\/(?:[^/?]*@)?[^/?@]+\/[^?]/.test(url),
    });
  for (const variable of ["PGSERVICE", "PGHOSTADDR"].filter((one) => environment[one]))
    found.push({
      message: `${variable} is set, but Baton does not read it. Baton connects to the database "${database}" on "${host}".`,
      remedy,
      isCertain: false,
    });
  return found;
}

async function isAmong(host: string, addresses: string): Promise<boolean> {
  const own = await lookup(host, { all: true }).catch(() => []);
  return own.some(({ address }) => addresses.split(",").includes(address));
}

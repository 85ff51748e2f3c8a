/** The TLS parameters of libpq that the driver does not know, as options of Node's TLS. */
import { existsSync, globSync, readFileSync } from "node:fs";
import { isIP } from "node:net";
import path from "node:path";

import { SERVER_NAME, type UrlParameters } from "./libpq-parameters.ts";

const PEM_LIST = /-----BEGIN X509 CRL-----[^-]+-----END X509 CRL-----/g;

/** The files are read for each connection, so that a renewed revocation list applies without a restart. */
export function tlsOptionsOf(parameters: UrlParameters): Readonly<Record<string, unknown>> {
  const name = parameters.given.get(SERVER_NAME);
  // Node reads only the first list of a text.
  const crl = revocationFiles(parameters).flatMap(
    (file) => readFileSync(file, "utf8").match(PEM_LIST) ?? [],
  );
  const options = {
    passphrase: parameters.get("sslpassword"),
    minVersion: parameters.get("ssl_min_protocol_version")?.replace(/^tlsv/i, "TLSv"),
    maxVersion: parameters.get("ssl_max_protocol_version")?.replace(/^tlsv/i, "TLSv"),
    crl: crl.length > 0 ? crl : undefined,
    host: name || undefined,
    servername: name && isIP(name) === 0 ? name : undefined,
  };
  return {
    ...Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)),
    ...(parameters.get("sslcertmode") === "disable" && { cert: undefined, key: undefined }),
  };
}

/** The existing files of `sslcrl` and `sslcrldir`. Without both parameters, libpq reads `root.crl` in its own directory. */
export function revocationFiles(parameters: UrlParameters): readonly string[] {
  const [file, directory] = [parameters.get("sslcrl"), parameters.get("sslcrldir")];
  const files =
    directory === undefined
      ? [file ?? parameters.homeFile("root.crl")]
      : [
          file,
          ...globSync("*.r[0-9]*", { cwd: directory }).map((one) => path.join(directory, one)),
        ];
  return files.filter((one) => one !== undefined).filter((one) => existsSync(one));
}

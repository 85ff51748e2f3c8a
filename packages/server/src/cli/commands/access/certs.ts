import { existsSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import path from "node:path";

import { Command } from "commander";

import { parseInteger, parseList } from "../../input/option-values.ts";
import type { CertificateRequest, KeyedCertificate } from "../../make-certificates.ts";
import { writeJson, writeLine } from "../../output/output.ts";

interface Flags {
  readonly directory: string;
  readonly hosts: readonly string[];
  readonly days: number;
  readonly json?: true;
}

const DAYS_DEFAULT = 365;
const DAYS_MAX = 3_650;
const HOSTS_DEFAULT = ["localhost", "127.0.0.1", "::1"];

/** `baton certs` */
export function createCommand(): Command {
  return new Command("certs").description("Generates TLS certificates.").addCommand(initCommand());
}

function initCommand(): Command {
  return new Command("init")
    .description(
      "Generates a certificate authority (CA), and certificates for a server, an administrator and a worker. Run it again to renew " +
        "the certificates with the same CA. Not for production.",
    )
    .option("--directory <directory>", "where to write the files", "certs")
    .option(
      "--hosts <names>",
      "names and addresses by which clients reach the server, separated by commas",
      parseList,
      HOSTS_DEFAULT,
    )
    .option(
      "--days <n>",
      "how long the certificates are valid",
      parseInteger(1, DAYS_MAX),
      DAYS_DEFAULT,
    )
    .option("--json", "print JSON")
    .action(async (flags: Flags) => {
      const files = await makeFiles(flags);
      if (flags.json) return writeJson({ directory: flags.directory, files });
      await writeLine(explanation(flags.directory));
    });
}

async function makeFiles({ directory, hosts, days }: Flags): Promise<readonly string[]> {
  const { makeAuthority, makeCertificate } = await import("../../make-certificates.ts");
  await mkdir(directory, { recursive: true });
  const written: string[] = [];
  const write = async (name: string, { certificate, key }: KeyedCertificate): Promise<void> => {
    await writeFile(path.join(directory, `${name}-key.pem`), key, { mode: 0o600 });
    await writeFile(path.join(directory, `${name}.pem`), certificate);
    written.push(`${name}.pem`, `${name}-key.pem`);
  };
  const known = path.join(directory, "ca.pem");
  const authority = existsSync(known)
    ? {
        certificate: await readFile(known, "utf8"),
        key: await readFile(path.join(directory, "ca-key.pem"), "utf8"),
      }
    : await makeAuthority(DAYS_MAX);
  if (!existsSync(known)) await write("ca", authority);
  const requests: readonly CertificateRequest[] = [
    { name: "server", kind: "server", hosts, validDays: days },
    { name: "admin", kind: "client", roles: ["admin"], validDays: days },
    { name: "worker", kind: "client", roles: ["worker"], validDays: days },
  ];
  for (const request of requests) {
    await write(request.name, await makeCertificate(authority, request));
  }
  return written;
}

function explanation(directory: string): string {
  const at = (name: string) => path.join(directory, name);
  return [
    `The certificates are in ${directory}. For the server, set:`,
    "",
    `  export BATON_TLS_CERT_FILE=${at("server.pem")}`,
    `  export BATON_TLS_KEY_FILE=${at("server-key.pem")}`,
    `  export BATON_TLS_CLIENT_CA_FILE=${at("ca.pem")}`,
    "",
    "For clients and workers (a worker can use worker.pem):",
    "",
    `  export BATON_CA_FILE=${at("ca.pem")}`,
    `  export BATON_CERT_FILE=${at("admin.pem")}`,
    `  export BATON_KEY_FILE=${at("admin-key.pem")}`,
  ].join("\n");
}

/**
 * The certificate of an embedded PostgreSQL on loopback. While that server is down, any user of the host can listen on its port, and
 * drivers send the superuser's password in plain text to a server that asks for it. So clients trust only this certificate.
 */
import { generateKeyPairSync, sign, X509Certificate } from "node:crypto";
import { lchown, readFile } from "node:fs/promises";
import path from "node:path";

import type { Account } from "./account.ts";
import { writeOnce } from "./password.ts";
import { exists } from "./socket-directory.ts";

/** It has the private key too. */
export const CERTIFICATE_FILE = "loopback.pem";

/** For the `ssl` of a connection. */
export interface Trust {
  readonly ca: string;
  readonly sslrootcert: string;
  readonly rejectUnauthorized: true;
}

/** Makes the certificate of a data directory if it has none. */
export async function trustIn(directory: string, account: Account | undefined): Promise<Trust> {
  const file = path.join(directory, CERTIFICATE_FILE);
  if (!(await exists(file))) await writeOnce(file, selfSigned());
  if (account !== undefined) await lchown(file, account.uid, account.gid);
  const ca = new X509Certificate(await readFile(file)).toString();
  return { ca, sslrootcert: file, rejectUnauthorized: true };
}

const TAG = {
  integer: 2,
  bits: 3,
  bytes: 4,
  id: 6,
  text: 12,
  utcTime: 23,
  time: 24,
  sequence: 0x30,
  set: 0x31,
  dnsName: 0x82,
  ipAddress: 0x87,
  version: 0xa0,
  extensions: 0xa3,
};
const ID = { ecdsaWithSha256: "2a8648ce3d040302", commonName: "550403", subjectAltName: "551d11" };

/** RFC 5280 §4.1, without an expiry. Node cannot write certificates, and Windows has no `openssl`. */
function selfSigned(): string {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const sequence = (...parts: readonly Buffer[]) => der("sequence", ...parts);
  const id = (hex: string) => der("id", Buffer.from(hex, "hex"));
  const algorithm = sequence(id(ID.ecdsaWithSha256));
  const name = sequence(der("set", sequence(id(ID.commonName), der("text", "Baton"))));
  const hosts = sequence(der("dnsName", "localhost"), der("ipAddress", Buffer.of(127, 0, 0, 1)));
  const body = sequence(
    der("version", der("integer", Buffer.of(2))),
    der("integer", Buffer.of(1)),
    algorithm,
    name,
    sequence(der("utcTime", "700101000000Z"), der("time", "99991231235959Z")),
    name,
    publicKey.export({ type: "spki", format: "der" }),
    der("extensions", sequence(sequence(id(ID.subjectAltName), der("bytes", hosts)))),
  );
  const signature = der("bits", Buffer.of(0), sign("sha256", body, privateKey));
  const certificate = new X509Certificate(sequence(body, algorithm, signature));
  return [certificate.toString(), privateKey.export({ type: "pkcs8", format: "pem" })].join("");
}

/** For less than 64 KiB. */
function der(tag: keyof typeof TAG, ...parts: readonly (Buffer | string)[]): Buffer {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const { length } = content;
  const size =
    length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.of(TAG[tag], ...size), content]);
}

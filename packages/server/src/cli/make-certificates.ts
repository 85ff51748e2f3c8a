/** Makes a certificate authority and what it signs, for a cluster that has none. */
// oxlint-disable-next-line import/no-unassigned-import -- @peculiar/x509 needs what it adds to Reflect
import "reflect-metadata";
import { randomBytes, webcrypto } from "node:crypto";
import { isIP } from "node:net";

import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  PemConverter,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from "@peculiar/x509";

import { GENERATED_ORGANIZATION } from "../config/config.ts";

/** A certificate and its key, as PEM. */
export interface KeyedCertificate {
  readonly certificate: string;
  readonly key: string;
}

export interface CertificateRequest {
  /** For servers: also the names and addresses under which clients reach it. */
  readonly name: string;
  readonly kind: "server" | "client";
  /** Of a server. */
  readonly hosts?: readonly string[];
  /** Of a client. */
  readonly roles?: readonly string[];
  readonly validDays: number;
  /** @default now */
  readonly validFrom?: Date;
}

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;
const DAY_MS = 86_400_000;
/** Clocks of other machines may be late. */
const BACKDATE_MS = 3_600_000;

/** A new authority. Its certificate says that Baton generated it, so that production can refuse it. */
export async function makeAuthority(validDays: number): Promise<KeyedCertificate> {
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const certificate = await X509CertificateGenerator.createSelfSigned({
    serialNumber: serialNumber(),
    name: [{ O: [GENERATED_ORGANIZATION] }, { CN: ["Baton local authority"] }],
    ...validity(new Date(), validDays),
    signingAlgorithm: ALGORITHM,
    keys,
    extensions: [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificate: pemOf(certificate.toString("pem")), key: await pemOfKey(keys.privateKey) };
}

/** A certificate that the authority signs. */
export async function makeCertificate(
  authority: KeyedCertificate,
  request: CertificateRequest,
): Promise<KeyedCertificate> {
  const { name, kind, hosts = [], roles = [], validDays, validFrom = new Date() } = request;
  const signingKey = await webcrypto.subtle.importKey(
    "pkcs8",
    PemConverter.decodeFirst(authority.key),
    ALGORITHM,
    false,
    ["sign"],
  );
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const usage = kind === "server" ? ExtendedKeyUsage.serverAuth : ExtendedKeyUsage.clientAuth;
  const issuer = new X509Certificate(authority.certificate);
  const certificate = await X509CertificateGenerator.create({
    serialNumber: serialNumber(),
    subject: [...roles.map((role) => ({ O: [role] })), { CN: [name] }],
    issuer: issuer.subject,
    ...validity(validFrom, validDays),
    signingAlgorithm: ALGORITHM,
    publicKey: keys.publicKey,
    signingKey,
    extensions: [
      new BasicConstraintsExtension(false, undefined, true),
      new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      new ExtendedKeyUsageExtension([usage]),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
      await AuthorityKeyIdentifierExtension.create(issuer.publicKey),
      ...(hosts.length === 0
        ? []
        : [
            new SubjectAlternativeNameExtension(
              hosts.map((host) => ({ type: isIP(host) === 0 ? "dns" : "ip", value: host })),
            ),
          ]),
    ],
  });
  return { certificate: pemOf(certificate.toString("pem")), key: await pemOfKey(keys.privateKey) };
}

function validity(from: Date, days: number): { readonly notBefore: Date; readonly notAfter: Date } {
  return {
    notBefore: new Date(from.getTime() - BACKDATE_MS),
    notAfter: new Date(from.getTime() + days * DAY_MS),
  };
}

/** Positive, as RFC 5280 asks. */
function serialNumber(): string {
  const bytes = randomBytes(16);
  bytes[0] = ((bytes[0] ?? 0) & 0x7f) | 0x40;
  return bytes.toString("hex");
}

async function pemOfKey(key: webcrypto.CryptoKey): Promise<string> {
  return pemOf(PemConverter.encode(await webcrypto.subtle.exportKey("pkcs8", key), "PRIVATE KEY"));
}

function pemOf(text: string): string {
  return `${text.trimEnd()}\n`;
}

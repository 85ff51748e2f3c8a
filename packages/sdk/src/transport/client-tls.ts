/** TLS of a connection to a server, from files that may be renewed while the process runs. */
import { readFileSync } from "node:fs";
import { isIP, type Socket } from "node:net";
import tls, { checkServerIdentity, createSecureContext } from "node:tls";

import { experimental } from "@grpc/grpc-js";
import type { ChannelCredentials } from "@grpc/grpc-js";

import { BatonError } from "../base/errors.ts";
import { CERTIFICATE_READ_MS } from "../base/limits.ts";

/** PEM files. Renewed ones are used for the next connection. */
export interface TlsOptions {
  /** Authorities that may sign the server's certificate. @default BATON_CA_FILE, or those that Node trusts */
  readonly caFile?: string | undefined;
  /** The certificate of this client, for servers that ask for one. @default BATON_CERT_FILE */
  readonly certFile?: string | undefined;
  /** The key of `certFile`. @default BATON_KEY_FILE */
  readonly keyFile?: string | undefined;
  /** The name that the server's certificate must have. @default the host of `address` */
  readonly serverName?: string | undefined;
}

/**
 * Fills in the TLS options from the environment. Returns undefined if the connection is not encrypted.
 *
 * @param given `true` is TLS with defaults, `false` is none
 */
export function resolveTls(given: TlsOptions | boolean | undefined): TlsOptions | undefined {
  const { BATON_CA_FILE, BATON_CERT_FILE, BATON_KEY_FILE, BATON_TLS } = process.env;
  // In plain JavaScript, the option often comes from an environment variable.
  if (given === false || (typeof given === "string" && /^false$/i.test(given))) return undefined;
  const options = given === true || given === undefined ? {} : given;
  const caFile = options.caFile ?? (BATON_CA_FILE || undefined);
  const certFile = options.certFile ?? (BATON_CERT_FILE || undefined);
  const keyFile = options.keyFile ?? (BATON_KEY_FILE || undefined);
  const isWanted = given !== undefined || BATON_TLS?.toLowerCase() === "true";
  return isWanted || (caFile ?? certFile) !== undefined
    ? { ...options, caFile, certFile, keyFile }
    : undefined;
}

/** The SNI name of a connection to an IP address, because SNI allows only host names (RFC 6066, section 3). */
const NO_NAME = "address.invalid";

/**
 * @param host the host name or IP address of the server
 * @returns credentials, and the name by which to ask for the server, unless that is `host`
 * @throws BatonError invalid_argument: a file that cannot be read or is no PEM, a certificate without its key
 */
export function tlsCredentials(
  options: TlsOptions,
  host: string,
): { readonly credentials: ChannelCredentials; readonly askedName: string | undefined } {
  const files = new CertificateFiles(options);
  const { serverName = host } = options;
  const isAddress = isIP(serverName) !== 0;
  const credentials = experimental.createCertificateProviderChannelCredentials(
    files,
    options.certFile === undefined ? null : files,
    isAddress
      ? { checkServerIdentity: (_, certificate) => checkServerIdentity(serverName, certificate) }
      : {},
  );
  return { credentials, askedName: isAddress ? NO_NAME : options.serverName };
}

/** Wraps sockets in TLS for HTTP/1.1, which gRPC's credentials would not offer. @throws as {@link tlsCredentials} */
export function encrypterOf(options: TlsOptions, host: string): (socket: Socket) => Socket {
  const { serverName = host } = options;
  let content = readContent(options);
  return (socket) => {
    try {
      content = readContent(options);
    } catch {
      // The files may be half written during a renewal. The last readable content stays in use.
    }
    return tls.connect({
      ...content,
      socket,
      host: serverName,
      ...(isIP(serverName) === 0 && { servername: serverName }),
    });
  };
}

interface Content {
  readonly ca: Buffer;
  readonly cert: Buffer | undefined;
  readonly key: Buffer | undefined;
}

type CaListener = experimental.CaCertificateUpdateListener;
type IdentityListener = experimental.IdentityCertificateUpdateListener;

/** Reloads the certificate files periodically, and passes them to gRPC. Its timer keeps no process alive. */
class CertificateFiles implements experimental.CertificateProvider {
  readonly #options: TlsOptions;
  readonly #caListeners = new Set<CaListener>();
  readonly #identityListeners = new Set<IdentityListener>();
  #content: Content;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: TlsOptions) {
    this.#options = options;
    this.#content = readContent(options);
  }

  addCaCertificateListener(listener: CaListener): void {
    this.#caListeners.add(listener);
    this.#follow();
    listener({ caCertificate: this.#content.ca });
  }

  removeCaCertificateListener(listener: CaListener): void {
    this.#caListeners.delete(listener);
    this.#follow();
  }

  addIdentityCertificateListener(listener: IdentityListener): void {
    this.#identityListeners.add(listener);
    this.#tellIdentity(listener);
  }

  removeIdentityCertificateListener(listener: IdentityListener): void {
    this.#identityListeners.delete(listener);
  }

  #follow(): void {
    clearTimeout(this.#timer);
    if (this.#caListeners.size === 0) return;
    this.#timer = setTimeout(() => {
      this.#reload();
      this.#follow();
    }, CERTIFICATE_READ_MS);
    this.#timer.unref();
  }

  #reload(): void {
    try {
      this.#content = readContent(this.#options);
    } catch {
      // The files may be half written during a renewal. The old content stays in use until the next reload.
      return;
    }
    for (const listener of this.#caListeners) listener({ caCertificate: this.#content.ca });
    for (const listener of this.#identityListeners) this.#tellIdentity(listener);
  }

  #tellIdentity(listener: IdentityListener): void {
    const { cert, key } = this.#content;
    if (cert !== undefined && key !== undefined) listener({ certificate: cert, privateKey: key });
  }
}

function readContent({ caFile, certFile, keyFile }: TlsOptions): Content {
  if ((certFile === undefined) !== (keyFile === undefined)) {
    const missing = certFile === undefined ? "certFile" : "keyFile";
    throw new BatonError(
      "invalid_argument",
      `tls.${missing} is missing: a certificate goes with its key`,
      {
        option: `tls.${missing}`,
      },
    );
  }
  const ca =
    caFile === undefined
      ? Buffer.from(tls.getCACertificates("default").join("\n"))
      : readPem("caFile", caFile);
  const cert = certFile === undefined ? undefined : readPem("certFile", certFile);
  const key = keyFile === undefined ? undefined : readPem("keyFile", keyFile);
  try {
    createSecureContext({ ca, cert, key });
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new BatonError(
      "invalid_argument",
      `tls: the certificate files cannot be used: ${reason}`,
      { certFile, keyFile },
      { cause: error },
    );
  }
  return { ca, cert, key };
}

function readPem(option: keyof TlsOptions, file: string): Buffer {
  let content;
  try {
    content = readFileSync(file);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new BatonError("invalid_argument", `tls.${option}: cannot read the file: ${reason}`, {
      file,
    });
  }
  if (content.includes("-----BEGIN ")) return content;
  throw new BatonError("invalid_argument", `tls.${option} must be a PEM file, got ${file}`, {
    file,
  });
}

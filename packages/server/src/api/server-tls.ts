/**
 * TLS of the server's ports. Files are read again every few seconds, so that renewed certificates need no restart.
 *
 * A client with a missing or invalid certificate completes its handshake, and the entrance then refuses its calls with the reason. If the
 * handshake failed instead, the client would only see a closed connection.
 */
import { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { Socket } from "node:net";
import { createSecureContext, type Server, type TlsOptions, type TLSSocket } from "node:tls";

import { reasonOf } from "../base/error-reason.ts";
import { AppError } from "../base/errors.ts";
import { GENERATED_ORGANIZATION, type TlsFiles } from "../config/config.ts";

/** The identity in a client's certificate, or the reason why the certificate is not accepted. */
export type ClientCertificate =
  | { readonly kind: "valid"; readonly name: string; readonly organizations: readonly string[] }
  | { readonly kind: "none" }
  | { readonly kind: "invalid"; readonly problem: string };

interface Logger {
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
}

const READ_INTERVAL_MS = 5_000;
/** A client that does not finish its handshake must not hold a connection. */
const HANDSHAKE_MS_MAX = 10_000;
const EXPIRY_WARNING_MS = 14 * 86_400_000;
/** Each reason for a failed handshake is logged at most once in this time, because a broken client retries many times a second. */
const REFUSAL_LOG_MS = 10_000;
const REASONS_MAX = 100;

export class ServerTls {
  readonly files: TlsFiles;
  readonly #logger: Logger;
  readonly #servers = new Set<Server>();
  /** The certificates of open connections, by the client's `address:port`. */
  readonly #peers = new Map<string, ClientCertificate>();
  readonly #stopping = new AbortController();
  #content: TlsContent;
  readonly #loggedAtMs = new Map<string, number>();
  #problem = "";

  private constructor(files: TlsFiles, content: TlsContent, logger: Logger) {
    this.files = files;
    this.#content = content;
    this.#logger = logger;
  }

  /** Reads the files and follows them until `close`. @throws AppError invalid_config */
  static async open(files: TlsFiles, logger: Logger): Promise<ServerTls> {
    const content = await readContent(files);
    const tls = new ServerTls(files, content, logger);
    tls.#warnOfExpiry();
    void tls.#follow();
    return tls;
  }

  /** Whether the certificate comes from `baton certs init`. */
  get isGenerated(): boolean {
    return new X509Certificate(this.#content.cert).issuer.includes(GENERATED_ORGANIZATION);
  }

  get expiresAt(): Date {
    return new Date(new X509Certificate(this.#content.cert).validTo);
  }

  /** For a server that is then given to {@link attach}. */
  get options(): TlsOptions {
    return {
      ...this.#content,
      minVersion: "TLSv1.2",
      requestCert: this.files.clientCaFile !== undefined,
      rejectUnauthorized: false,
      handshakeTimeout: HANDSHAKE_MS_MAX,
    };
  }

  /** Keeps the certificates of a server current, and records the client certificate of each connection. */
  attach(server: Server, door: "HTTP" | "gRPC"): void {
    this.#servers.add(server);
    server.once("close", () => this.#servers.delete(server));
    // The raw sockets by their remote port. A client that speaks plain HTTP gets its explanation on the raw socket.
    const raw = new Map<number | undefined, Socket>();
    server.on("connection", (socket: Socket) => {
      const { remotePort } = socket;
      raw.set(remotePort, socket);
      socket.once("close", () => raw.delete(remotePort));
    });
    server.on("tlsClientError", (error, socket) => {
      const reason = refusalText(error);
      if (reason === NO_TLS && door === "HTTP") raw.get(socket.remotePort)?.end(PLAIN_ANSWER);
      this.#log(door, socket, reason);
    });
    server.on("secureConnection", (socket) => {
      if (this.files.clientCaFile === undefined) return;
      const peer = peerOf(socket);
      const certificate = certificateOf(socket);
      this.#peers.set(peer, certificate);
      socket.once("close", () => this.#peers.delete(peer));
      if (certificate.kind === "invalid") {
        this.#log(door, socket, `its client certificate ${certificate.problem}`);
      }
    });
  }

  /**
   * The certificate of a connection, by `address:port`. Undefined: none was shown, and none is needed.
   *
   * @throws AppError unauthenticated
   */
  certificateOf(peer: string): Extract<ClientCertificate, { readonly kind: "valid" }> | undefined {
    if (this.files.clientCaFile === undefined) return undefined;
    const certificate = this.#peers.get(peer) ?? { kind: "none" };
    switch (certificate.kind) {
      case "valid":
        return certificate;
      case "none":
        if (this.files.clientCertificates === "optional") return undefined;
        throw new AppError(
          "unauthenticated",
          "This server needs a client certificate, and the connection has none. Set its certificate and key file.",
        );
      case "invalid":
        throw new AppError(
          "unauthenticated",
          `The client certificate ${certificate.problem}. Use one that the server's client CA has signed.`,
        );
    }
  }

  /** Reads the files again. When they are wrong, the old certificates stay, and the log says why. */
  async reloadOnce(): Promise<void> {
    try {
      const content = await readContent(this.files);
      this.#problem = "";
      if (isSame(content, this.#content)) return;
      this.#content = content;
      for (const server of this.#servers) server.setSecureContext(content);
      this.#logger.info({ certFile: this.files.certFile }, "reloaded the certificates");
      this.#warnOfExpiry();
    } catch (error) {
      const problem = reasonOf(error);
      // A renewal replaces the certificate and its key one after the other, so the next read may succeed. Each problem is logged once.
      if (problem !== this.#problem) this.#logger.warn({ err: error }, "kept the old certificates");
      this.#problem = problem;
    }
  }

  close(): void {
    this.#stopping.abort();
  }

  async #follow(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      await sleep(READ_INTERVAL_MS, undefined, { signal, ref: false }).catch(() => undefined);
      if (!signal.aborted) await this.reloadOnce();
    }
  }

  #warnOfExpiry(): void {
    const { validTo } = new X509Certificate(this.#content.cert);
    if (this.expiresAt.getTime() - Date.now() > EXPIRY_WARNING_MS) return;
    this.#logger.warn({ certFile: this.files.certFile, validTo }, "the certificate expires soon");
  }

  #log(door: string, { remoteAddress }: TLSSocket, reason: string): void {
    const nowMs = performance.now();
    if (nowMs - (this.#loggedAtMs.get(reason) ?? Number.NEGATIVE_INFINITY) < REFUSAL_LOG_MS) return;
    if (this.#loggedAtMs.size >= REASONS_MAX) this.#loggedAtMs.clear();
    this.#loggedAtMs.set(reason, nowMs);
    this.#logger.warn({ door, address: remoteAddress, reason }, "refused a TLS connection");
  }
}

interface TlsContent {
  readonly cert: Buffer;
  readonly key: Buffer;
  readonly ca: Buffer | undefined;
}

const NO_TLS = "the client does not use TLS";
/** The response to plain HTTP on a TLS port. It helps browsers and curl, but gRPC clients cannot read it. */
const PLAIN_ANSWER =
  "HTTP/1.1 400 Bad Request\r\ncontent-type: text/plain\r\nconnection: close\r\n\r\n" +
  "This port accepts only TLS. Use https.\n";

function refusalText(error: Error): string {
  const code = "code" in error ? String(error.code) : "";
  return REFUSALS.get(code) ?? `${error.message} ${code}`.trim();
}

/** What OpenSSL's codes mean for the operator of a server. */
const REFUSALS: ReadonlyMap<string, string> = new Map([
  ["ERR_SSL_HTTP_REQUEST", NO_TLS],
  ["ERR_SSL_WRONG_VERSION_NUMBER", NO_TLS],
  ["ERR_SSL_PACKET_LENGTH_TOO_LONG", NO_TLS],
  ["ERR_SSL_TLSV1_ALERT_UNKNOWN_CA", "the client does not know the CA of the server's certificate"],
  ["ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE", "the client does not accept the server's certificate"],
  [
    "ERR_SSL_SSL/TLS_ALERT_CERTIFICATE_EXPIRED",
    "for the client, the server's certificate has expired",
  ],
  [
    "ERR_SSL_SSL/TLS_ALERT_CERTIFICATE_UNKNOWN",
    "the client does not accept the server's certificate",
  ],
  ["ERR_TLS_HANDSHAKE_TIMEOUT", "the handshake timed out"],
  [
    "ECONNRESET",
    "the client closed the connection during the handshake; perhaps it does not accept the certificate",
  ],
]);

/** Why a client certificate does not count, by the code of its check. */
const PROBLEMS: ReadonlyMap<string, string> = new Map([
  ["CERT_HAS_EXPIRED", "has expired"],
  ["CERT_NOT_YET_VALID", "is not valid yet"],
  ["INVALID_PURPOSE", "is not valid for client authentication"],
]);

function certificateOf(socket: TLSSocket): ClientCertificate {
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return { kind: "none" };
  if (!socket.authorized) {
    const code = String(socket.authorizationError);
    const problem = PROBLEMS.get(code) ?? "is not signed by the server's client CA";
    return { kind: "invalid", problem };
  }
  const parts = certificate.subject.split("\n").map((part) => part.split(/=(.*)/s));
  const valuesOf = (type: string) =>
    parts.flatMap(([name, value = ""]) => (name === type ? [value] : []));
  const organizations = valuesOf("O");
  return { kind: "valid", name: valuesOf("CN")[0] ?? certificate.subject, organizations };
}

function peerOf({ remoteAddress, remotePort }: TLSSocket): string {
  return `${remoteAddress}:${remotePort}`;
}

function isSame(a: TlsContent, b: TlsContent): boolean {
  return a.cert.equals(b.cert) && a.key.equals(b.key) && String(a.ca) === String(b.ca);
}

/** Reads and validates each file, so that an error can name the file that is wrong. */
async function readContent({ certFile, keyFile, clientCaFile }: TlsFiles): Promise<TlsContent> {
  const [cert, key, ca] = await Promise.all([
    readPem("BATON_TLS_CERT_FILE", certFile),
    readPem("BATON_TLS_KEY_FILE", keyFile),
    clientCaFile === undefined ? undefined : readPem("BATON_TLS_CLIENT_CA_FILE", clientCaFile),
  ]);
  try {
    createSecureContext({ cert, key });
  } catch (error) {
    throw new AppError(
      "invalid_config",
      `${certFile} and ${keyFile} are not a certificate and its key: ${reasonOf(error)}`,
      {},
      { cause: error },
    );
  }
  const { validTo } = new X509Certificate(cert);
  if (Date.parse(validTo) < Date.now()) {
    throw new AppError(
      "invalid_config",
      `The certificate ${certFile} expired on ${validTo}. Renew it.`,
    );
  }
  return { cert, key, ca };
}

async function readPem(setting: string, file: string): Promise<Buffer> {
  let text;
  try {
    text = await readFile(file);
  } catch (error) {
    throw new AppError(
      "invalid_config",
      `${setting}: cannot read the file: ${reasonOf(error)}`,
      {},
      { cause: error },
    );
  }
  if (text.includes("-----BEGIN ")) return text;
  throw new AppError("invalid_config", `${setting}: ${file} must be a PEM file`);
}

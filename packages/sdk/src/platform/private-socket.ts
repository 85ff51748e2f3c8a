/**
 * Sockets that a process can use only if it can open their folder. Each is a file: a Unix socket, or a port file, which names a port on
 * loopback and a secret. Both ends prove the secret by TLS 1.3 with a pre-shared key. A token would not do: after a crash any user can
 * listen on that port, and would get payloads and database passwords.
 */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import net, { type Server, type Socket } from "node:net";
import path from "node:path";
import tls from "node:tls";

import { PLATFORM, type Platform } from "./platform.ts";

const SUFFIX = ".port";
const HOST = "127.0.0.1";
/** The server's handshake timeout. Clients give up after half of it, so that they can tell a busy server from one that refuses them. */
const HANDSHAKE_MS_MAX = 10_000;
/** Node's HTTP/2 refuses a TLS connection without the ALPN name `h2`. Other protocols ignore it. */
const TLS: tls.SecureContextOptions & tls.CommonConnectionOptions = {
  minVersion: "TLSv1.3",
  ciphers: "TLS_AES_128_GCM_SHA256",
  ALPNProtocols: ["h2"],
};

export function socketFile(directory: string, name: string, platform: Platform = PLATFORM): string {
  return path.join(directory, platform.hasUnixSockets ? name : name + SUFFIX);
}

export function isPortFile(file: string): boolean {
  return file.endsWith(SUFFIX);
}

/** For the `address` of a client. */
export function addressOfSocket(file: string): string {
  return `${isPortFile(file) ? "loopback" : "unix"}:${file}`;
}

/** @returns undefined for an address of another kind, such as a host that is named `loopback` */
export function portFileOf(address: string): string | undefined {
  return /^loopback:(.+\.port)$/.exec(address)?.[1];
}

/**
 * Closing the server removes the file.
 *
 * @param server has its listeners for `connection` already. Later ones would see connections before they are authenticated
 */
export async function listenPrivately(
  server: Server,
  file: string,
  signal?: AbortSignal,
): Promise<void> {
  const place = isPortFile(file) ? { host: HOST, port: 0 } : { path: file };
  const secret = isPortFile(file) ? guard(server) : undefined;
  const until = signal === undefined ? {} : { signal };
  await once(server.listen({ ...place, ...until }), "listening", until);
  if (secret === undefined) return;
  const port = Number(Reflect.get(Object(server.address()), "port"));
  const text = `${port} ${process.pid} ${secret.toString("hex")} ${path.basename(file)}\n`;
  writeFileSync(file, text, { mode: 0o600 });
  server.once("close", () => {
    try {
      // `close` fires after the last connection has ended. By then, a successor may have written its own file, which must stay.
      if (readFileSync(file, "utf8") === text) rmSync(file);
    } catch {
      // A file that stays leads to a closed port, as after a crash.
    }
  });
}

/** Puts the handshake before the server's listeners. @returns its secret */
function guard(server: Server): Buffer {
  const secret = randomBytes(32);
  const listeners = server.listeners("connection");
  const gate = tls.createServer({
    ...TLS,
    handshakeTimeout: HANDSHAKE_MS_MAX,
    pskCallback: () => secret,
  });
  gate.on("tlsClientError", (_error, socket) => socket.destroy());
  gate.on("secureConnection", (socket) => {
    // Clears `encrypted`, or the HTTP server would treat the requests as https, and make https links and secure cookies.
    Object.assign(
      socket.on("error", () => undefined),
      { encrypted: false },
    );
    for (const listener of listeners) Reflect.apply(listener, server, [socket]);
  });
  server.removeAllListeners("connection");
  server.on("connection", (socket) => gate.emit("connection", socket.setNoDelay()));
  return secret;
}

/**
 * Like `net.connect`: it can be written to at once, and tells of a failure by `error`.
 *
 * @param socket is connected to the file's port already
 */
export function connectPrivately(file: string, socket?: Socket): Socket {
  if (!isPortFile(file)) return net.connect(file);
  try {
    const { host, port, secret } = readPortFile(file);
    const secured = tls.connect({
      ...TLS,
      ...(socket === undefined ? { host, port } : { socket }),
      // Only the secret identifies the server: no certificate can take its place.
      ca: [],
      rejectUnauthorized: true,
      checkServerIdentity: () => undefined,
      pskCallback: () => ({ psk: secret, identity: "baton" }),
    });
    const timer = setTimeout(
      () => secured.destroy(failure("ETIMEDOUT", file)),
      HANDSHAKE_MS_MAX / 2,
    );
    for (const event of ["secureConnect", "close"]) secured.once(event, () => clearTimeout(timer));
    return secured.setNoDelay();
  } catch (error) {
    const failed = socket ?? new net.Socket();
    failed.cork();
    setImmediate(() => failed.destroy(error instanceof Error ? error : undefined));
    return failed;
  }
}

/** @throws Error ENOENT; ECONNREFUSED if its server has ended */
export function readPortFile(file: string): { host: string; port: number; secret: Buffer } {
  const [, port, pid, secret] = /^(\d+) (\d+) (\w{64}) /.exec(readFileSync(file, "utf8")) ?? [];
  if (secret === undefined || isGone(Number(pid))) throw failure("ECONNREFUSED", file);
  return { host: HOST, port: Number(port), secret: Buffer.from(secret, "hex") };
}

/** The port file of which this is a hard link. */
export function originalOfPortFile(link: string): string {
  const name = / (\w+\.port)\n$/.exec(readFileSync(link, "utf8"))?.[1];
  return name === undefined ? link : path.join(path.dirname(link), name);
}

function isGone(pid: number): boolean {
  try {
    return !process.kill(pid, 0);
  } catch (error) {
    return Reflect.get(Object(error), "code") !== "EPERM";
  }
}

function failure(code: string, file: string): Error {
  return Object.assign(new Error(`connect ${code} ${file}`), { code });
}

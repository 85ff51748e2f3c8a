/** The driver's client, with a current password and the parameters that the driver lacks. Every connection to a user's database is one of these. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";

import pg from "pg";

import { isLoginRefused } from "../errors.ts";
import { SERVER_NAME, UrlParameters } from "./libpq-parameters.ts";
import { guardLogin } from "./login-guard.ts";
import type { CurrentPassword } from "./password.ts";
import { tlsOptionsOf } from "./tls-options.ts";

export interface Login extends pg.ClientConfig {
  /** Takes precedence over any other password. The driver's own function would be ignored beside a connection string. */
  readonly currentPassword?: CurrentPassword | undefined;
}

export class LoginClient extends pg.Client {
  /** Whether the server has asked for the password, and its source has given none so far. */
  lacksPassword = false;

  constructor(login: Login = {}) {
    super(login);
    const { currentPassword, connectionString } = login;
    // The driver leaves the socket open when it gives a login up itself, as for a missing password.
    const close = (): void => void setImmediate(() => this.connection.stream.destroy());
    this.connection.once("error", close);
    if (connectionString !== undefined) applyParameters(this, new UrlParameters(connectionString));
    const query = new URLSearchParams(connectionString?.split("?")[1]);
    const file = query.get("passfile");
    if (currentPassword !== undefined) {
      Reflect.set(this, "password", async () => {
        this.lacksPassword = true;
        const password = await currentPassword.get();
        this.lacksPassword = false;
        return password;
      });
      this.connection.once("errorMessage", (error) => {
        if (isLoginRefused(error)) currentPassword.forget();
      });
    } else if (file && !this.password)
      Reflect.set(this, "password", () => lookUp(file, this, query.get(SERVER_NAME)));
  }
}

function applyParameters(client: pg.Client, parameters: UrlParameters): void {
  guardLogin(client, parameters);
  if (!client.ssl) return;
  const own: unknown = client.ssl;
  const options = Object.assign(
    typeof own === "object" && own ? own : {},
    tlsOptionsOf(parameters),
  );
  Reflect.set(client.connection, "ssl", options);
  if (parameters.given.get("sslmode") === "prefer") acceptMissingTls(client);
  client.connection.prependOnceListener("error", (error: Error) => {
    if (error.message.includes("does not support SSL"))
      error.message += ". To connect without TLS, write sslmode=disable in the connection string";
  });
}

/**
 * PostgreSQL answers the request for TLS with `N` if it has none, and then expects the login on the same socket. The driver would give
 * up there. Only a host on loopback gets `sslmode=prefer` from connection-string.ts.
 */
function acceptMissingTls(client: pg.Client): void {
  const { connection } = client;
  connection.once("connect", () => {
    const { stream } = connection;
    const [startTls] = stream.listeners("data");
    stream.removeAllListeners("data").once("data", (answer: Buffer) => {
      if (answer.toString() !== "N") {
        if (startTls) Reflect.apply(startTls, stream, [answer]);
        return;
      }
      Object.assign(client, { ssl: false, enableChannelBinding: false });
      const attachListeners: unknown = Reflect.get(connection, "attachListeners");
      assert(typeof attachListeners === "function", "the driver has this method");
      Reflect.apply(attachListeners, connection, [stream]);
      // The driver sends its startup message on this event.
      connection.emit("sslconnect");
    });
  });
}

/** The driver reads only the file of PGPASSFILE. @see https://www.postgresql.org/docs/current/libpq-pgpass.html */
async function lookUp(file: string, client: pg.Client, name: string | null): Promise<string> {
  const hosts = client.host.startsWith("/")
    ? [client.host, "localhost"]
    : [client.host, name ?? client.host];
  const wanted = [hosts, [String(client.port)], [client.database], [client.user]];
  const lines = (await readFile(file, "utf8")).replace(/^\uFEFF/, "").split(/\r?\n/);
  const password = lines
    .map((line) =>
      Array.from(`${line}:`.matchAll(/((?:\\.|[^\\:])*):/g), ([, field = ""]) =>
        field.replaceAll(/\\(.)/g, "$1"),
      ),
    )
    .find((fields) => wanted.every((own, at) => ["*", ...own].includes(fields[at])))?.[4];
  if (password) return password;
  throw new Error(
    `The passfile ${file} has no password for ${wanted.map(([one]) => one).join(":")}`,
  );
}

/**
 * Enforces `channel_binding` and `require_auth`, which the driver does not know. Without TLS verification, a server in the middle could ask
 * for the password in clear text, or accept the login without proving that it knows the password. These parameters forbid that.
 */
import type pg from "pg";

import type { UrlParameters } from "./libpq-parameters.ts";

const BOUND_MECHANISM = "SCRAM-SHA-256-PLUS";

/** Makes the client's login fail, before any password is sent, if the server asks for a method that the parameters forbid. */
export function guardLogin(client: pg.Client, parameters: UrlParameters): void {
  const [binding, methods] = [parameters.get("channel_binding"), parameters.get("require_auth")];
  const mayBind = client.ssl && (binding === "prefer" || binding === "require");
  Reflect.set(client, "enableChannelBinding", mayBind);
  if (binding !== "require" && methods === undefined) return;

  const { connection } = client;
  let isAuthenticated = false;
  // The messages that end the login may be in the same packet as the one that fails it. The driver would then report a success too.
  const stop = (): void => void connection.removeAllListeners("readyForQuery");
  connection.once("error", stop);
  connection.once("readyForQuery", () => connection.off("error", stop));
  const check = (method: string, isBound = false): void => {
    const demand =
      binding === "require" && !isBound
        ? "channel_binding=require, which needs TLS and scram-sha-256"
        : !isAllowed(method, methods) && `require_auth=${methods}`;
    if (demand === false) return;
    const isBindingMissing = method === "scram-sha-256" && binding === "require" && !isBound;
    const lack = client.ssl ? " without channel binding" : " without TLS";
    const offer =
      method === "none"
        ? "has not completed any authentication"
        : `has asked for the authentication method ${method}${isBindingMissing ? lack : ""}`;
    connection.emit("error", new Error(`PostgreSQL ${offer}, but the connection has ${demand}`));
    // The driver's own listener runs next, and must find nothing to write the password to.
    connection.stream.destroy();
  };
  const onPassword = (method: string) => (): void => {
    check(method);
    isAuthenticated = true;
  };
  connection.prependListener("authenticationCleartextPassword", onPassword("password"));
  connection.prependListener("authenticationMD5Password", onPassword("md5"));
  connection.prependListener("authenticationSASL", ({ mechanisms }: { mechanisms: string[] }) =>
    check("scram-sha-256", mayBind && mechanisms.includes(BOUND_MECHANISM)),
  );
  // The driver verifies the server's proof in this message, and fails the login if it is wrong.
  connection.prependListener("authenticationSASLFinal", () => (isAuthenticated = true));
  for (const end of ["authenticationOk", "readyForQuery"])
    connection.prependOnceListener(end, () => isAuthenticated || check("none"));
}

/** @param methods a list such as `md5,scram-sha-256`, or a list of forbidden methods such as `!password` */
function isAllowed(method: string, methods: string | undefined): boolean {
  if (methods === undefined) return true;
  const listed = methods.split(",");
  return methods.startsWith("!") ? !listed.includes(`!${method}`) : listed.includes(method);
}

/** The connection of a token's holder. */
import { refuse } from "../base/errors.ts";
import { Http, type HttpOptions } from "./http.ts";

export interface TokenOptions extends HttpOptions {
  /** From `client.tokens.create`. A function is called at the first request and after each expiry, and must keep to one run or key. */
  readonly token: string | (() => string | Promise<string>);
  /** As for the gRPC client. */
  readonly largeIntegers?: "bigint" | "round" | undefined;
}

export function connect(options: TokenOptions): Http {
  const { token } = options;
  // Caches the token and not its promise, because one hanging call of the token function would block all later requests.
  let current: string | undefined;
  return new Http(options, {
    headers: async () => {
      current ??= checked(typeof token === "function" ? await token() : token);
      return { authorization: `Bearer ${current}` };
    },
    renew: typeof token === "function" ? () => (current = undefined) : undefined,
  });
}

/** The message does not show the value, which may hold a credential. */
function checked(token: unknown): string {
  if (typeof token === "string" && /^[\w.-]+$/.test(token)) return token;
  return refuse("token must be the property token of what client.tokens.create returns");
}

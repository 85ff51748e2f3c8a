/**
 * A gateway is a reverse proxy with its own login, such as Cloudflare Access. See docs/network.md. Python has the same rules in
 * `gateway.py`, and test/conformance/network-cases.json checks both. No message here quotes a header, because it may be a secret.
 */
import { BatonError } from "./errors.ts";

export type HeaderValues = Readonly<Record<string, string>>;

/** What both HTTP and gRPC can carry as text. */
const NAME = /^(?!.*-bin$)[a-z0-9_.-]+$/;
const RESERVED =
  /^(?:connection|host|keep-alive|origin|te|transfer-encoding|upgrade|user-agent|(?:baton|content|grpc|sec-websocket)-.*)$/;

/** @returns the headers with their names in lower case @throws BatonError invalid_argument */
export function checkedGatewayHeaders(given: unknown): HeaderValues {
  if (typeof given !== "object" || given === null || Array.isArray(given) || "then" in given)
    throw invalidGatewayHeaders("must be an object of names and values, and cannot be async");
  const entries = isCollection(given) ? [...given] : Object.entries(given);
  return Object.fromEntries(
    entries.map(([written, value]) => {
      const name = String(written).trim().toLowerCase();
      if (!NAME.test(name))
        throw invalidGatewayHeaders("must have names of letters, digits and _ - . only");
      if (RESERVED.test(name)) throw invalidGatewayHeaders(`cannot set ${name}, which Baton sets`);
      if (typeof value !== "string" || !/^[ -~]+$/.test(value.trim()))
        throw invalidGatewayHeaders("must have values of printable ASCII that are not empty");
      return [name, value.trim()];
    }),
  );
}

/** Recognises a `Map` or the `Headers` of any fetch library. Their entries are no properties, so `Object.entries` would find none. */
function isCollection(given: object): given is Iterable<readonly [unknown, unknown]> {
  return Symbol.iterator in given;
}

/**
 * The gateway's headers together with Baton's credential. If the gateway needs `authorization` for itself, the credential moves to
 * `x-api-key`, where the word `Bearer` tells the server to ignore the gateway's header.
 *
 * @throws BatonError invalid_argument: the gateway needs both headers
 */
export function withCredential(
  gateway: HeaderValues,
  credential: string | undefined,
): HeaderValues {
  if (credential === undefined) return gateway;
  const name = "authorization" in gateway ? "x-api-key" : "authorization";
  if (name in gateway)
    throw invalidGatewayHeaders("cannot set both authorization and x-api-key: Baton needs one");
  return { ...gateway, [name]: `Bearer ${credential}` };
}

/** The likely cause of a response that is not Baton's. Undefined: the status does not suggest a gateway. */
export function gatewayCause(status: number, location?: string | null): string | undefined {
  const remedy = "give the gateway current credentials in BATON_GATEWAY_HEADERS or its option";
  if (status === 407) return "a proxy asks for a login; put its user and password into BATON_PROXY";
  if (status === 401) return `a gateway before Baton asks for a login; ${remedy}`;
  if (status === 403)
    return `a gateway or firewall before Baton denies access; check its rules, or ${remedy}`;
  if (status === 200) return `if this is a login page, ${remedy}`;
  if (status < 300 || status >= 400) return undefined;
  // The URL of a login page can have a token in its query, its fragment or its path parameters.
  const page = location?.replace(/[?#;].*/s, "").replace(/\/\/[^/]*@/, "//") ?? "another page";
  return `it redirects to ${page}; if that is a login page, ${remedy}`;
}

export function invalidGatewayHeaders(problem: string): BatonError {
  const details = { option: "gatewayHeaders" };
  return new BatonError("invalid_argument", `the gateway headers ${problem}`, details);
}

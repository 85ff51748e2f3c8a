/**
 * Which paths a mount serves. A path is forwarded as it came, redirected or refused, because the application's guards have
 * seen only the original. Python has the same rules, and test/conformance/mount-cases.json checks both.
 */

/** An escaped letter, digit or `-._`. The server reads /%61pi as /api, and the application's guards may not. */
const NEEDLESS_ESCAPE = /%(?:2[de]|3\d|[46][1-9a-f]|[57][\da]|5f)/i;
/** Routers differ in what they make of these. */
const AMBIGUOUS = [
  /[^!-~]|[\\#]|\/\//,
  /%(?![\da-f]{2})/i,
  NEEDLESS_ESCAPE,
  /\/\.(?:\/|$)/,
  /(?:\/|%2f|%5c)\.\.(?:[/;]|%2f|%5c|$)/i,
];

/** The routes that authenticate each request themselves. */
const PUBLIC_ROUTES = [
  ["webhook", /^POST \/webhooks\/[^/]+\/[^/]+$/],
  ["approval", /^(?:GET|POST) \/approvals\/[^/]+$/],
  [
    "live",
    /^(?:GET|POST|OPTIONS) \/api\/v1\/live\/(?:messages(?:\/ask)?|state|streams(?:\/[^/]+)?)$/,
  ],
] as const;

export type PublicRoute = (typeof PUBLIC_ROUTES)[number][0];

/** @param path percent-encoded */
export function isAmbiguous(path: string): boolean {
  return AMBIGUOUS.some((pattern) => pattern.test(path));
}

/** The plain spelling of an ambiguous path, if it has only one meaning. A redirect shows it to the guards. */
export function respelled(path: string): string | undefined {
  const decoded = path.replaceAll(new RegExp(NEEDLESS_ESCAPE, "gi"), decodeURIComponent);
  // Within the API, `//` is an empty name: without it, /queues//pause would name the queue "pause".
  const plain = decoded.replace(/^\/+(?:ui|docs)\//.test(decoded) ? /\/+/g : /^\/+/, "/");
  return isAmbiguous(plain) ? undefined : plain;
}

/** @param path percent-encoded, below the mount */
export function publicRouteOf(method: string, path: string): PublicRoute | undefined {
  return PUBLIC_ROUTES.find(([, pattern]) => pattern.test(`${method} ${path}`))?.[0];
}

/**
 * Which paths a mount serves. A path is forwarded as it came, or refused. It is never normalized: the application's guards have
 * seen the original. Python has the same rules, and test/conformance/mount-cases.json checks both.
 */

/** Routers differ in what they make of these. */
const AMBIGUOUS = [
  /[^!-~]|[\\#]|\/\//,
  /%(?![\da-f]{2})/i,
  // Needless escapes of letters, digits and `-._`. The server reads /%61pi as /api, and a guard may not.
  /%(?:2[de]|3\d|[46][1-9a-f]|[57][\da]|5f)/i,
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

/** @param path percent-encoded, below the mount */
export function publicRouteOf(method: string, path: string): PublicRoute | undefined {
  return PUBLIC_ROUTES.find(([, pattern]) => pattern.test(`${method} ${path}`))?.[0];
}

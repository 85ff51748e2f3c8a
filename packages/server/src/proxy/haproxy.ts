/** A {@link ProxyPlan} as a file for HAProxy. */
import { tokenStartOf } from "../workflows/runs/domain/run-token.ts";
import {
  DNS_SECONDS_MAX,
  hasHostName,
  HEADING,
  hostOf,
  RELOAD_SECONDS_MAX,
  type Listener,
  type ProxyPlan,
} from "./proxy-plan.ts";

const DEFAULTS = [
  "mode http",
  "option forwardfor",
  "option redispatch 1",
  "timeout connect 2s",
  "timeout http-request 1m",
  "timeout client 1h",
  "timeout server 1h",
  // A name that does not resolve must not keep the proxy from serving the other installations.
  "default-server init-addr libc,none check inter 1s rise 1",
];
const BY_HEADER = "http-request set-var(txn.namespace) req.fhdr(baton-namespace)";

export function haproxyConfig(plan: ProxyPlan): string {
  const sections = [
    HEADING,
    section("global", [`hard-stop-after ${RELOAD_SECONDS_MAX}s`]),
    ...(plan.resolver ? [resolvers(plan.resolver)] : []),
    section("defaults", DEFAULTS),
    ...listen(plan, "http", plan.http, httpRules(plan)),
    ...(plan.grpc ? listen(plan, "grpc", plan.grpc, [BY_HEADER, ...byNamespace(plan)]) : []),
  ];
  return `${sections.join("\n\n")}\n`;
}

/** Only on request: HAProxy's own resolver knows neither /etc/hosts nor search domains, and stops using a server whose name it cannot find. */
function resolvers(resolver: string): string {
  return section("resolvers baton", [
    `nameserver dns ${resolver}`,
    `timeout resolve ${DNS_SECONDS_MAX}s`,
    // The default of 512 bytes cuts the answer for a name with many addresses.
    "accepted_payload_size 8192",
  ]);
}

function byNamespace({ first, routes }: ProxyPlan): readonly string[] {
  return [
    `http-request set-var(txn.home) str(${first})`,
    ...routes.map(
      ({ installation, namespaces }) =>
        `http-request set-var(txn.home) str(${installation}) if { var(txn.namespace) -m str ${namespaces.join(" ")} }`,
    ),
  ];
}

/** Later rules override earlier ones. A rule whose value is missing changes nothing. */
function httpRules(plan: ProxyPlan): readonly string[] {
  const names = [...plan.http.upstreams.keys()].join("|");
  return [
    `http-request set-var(txn.at) path,field(3,/) if { path_reg ^/at/(${names})/ }`,
    "acl has_prefix var(txn.at) -m found",
    String.raw`http-request replace-path ^/at/[^/]+(/.*) \1 if has_prefix`,
    "http-request del-header X-Forwarded-Prefix",
    "http-request set-header X-Forwarded-Prefix /at/%[var(txn.at)] if has_prefix",
    String.raw`http-response replace-header Set-Cookie "^(.*; Path=)/(;.*)" \1/at/%[var(txn.at)]/\2 if has_prefix`,
    BY_HEADER,
    "http-request set-var(txn.namespace) url_param(namespace),url_dec",
    "http-request set-var(txn.namespace) path,field(3,/),url_dec if { path_beg /webhooks/ }",
    ...byNamespace(plan),
    // The dashboard's scripts and its cookie name no namespace, so its pages move below the prefix of their home.
    `acl is_at_home var(txn.at,${plan.first}),strcmp(txn.home) eq 0`,
    "http-request redirect prefix /at/%[var(txn.home)] if { path_beg /ui/ } { url_param(namespace) -m found } !is_at_home",
    "http-request set-var(txn.token) url_param(token)",
    "http-request set-var(txn.token) req.fhdr(authorization)",
    ...plan.routes.map(
      ({ installation, namespaces }) =>
        `http-request set-var(txn.home) str(${installation}) if { var(txn.token) -m reg '(^| )(run|key)_(${namespaces.map(tokenStartOf).join("|")})' }`,
    ),
    "http-request set-var(txn.home) var(txn.at) if has_prefix",
  ];
}

function listen(
  { certificateFile, caFile, resolver }: ProxyPlan,
  kind: "http" | "grpc",
  { address, upstreams }: Listener,
  rules: readonly string[],
): readonly string[] {
  const transport = (tls: string | undefined): string =>
    (tls ? ` ssl ${tls}` : "") + (kind === "http" ? "" : tls ? " alpn h2" : " proto h2");
  const serverOf = (server: string, index: number): string =>
    `server server-${index + 1} ${server}${resolver && hasHostName(server) ? " resolvers baton resolve-prefer ipv4" : ""}${transport(caFile && `verify required ca-file "${caFile}" sni str(${hostOf(server)})`)}`;
  return [
    section(`frontend baton_${kind}`, [
      `bind ${address}${transport(certificateFile && `crt "${certificateFile}"`)}`,
      ...rules,
      `use_backend baton_${kind}_%[var(txn.home)]`,
    ]),
    ...[...upstreams].map(([name, servers]) =>
      section(`backend baton_${kind}_${name}`, ["balance roundrobin", ...servers.map(serverOf)]),
    ),
  ];
}

function section(head: string, lines: readonly string[]): string {
  return [head, ...lines].join("\n  ");
}

/** A {@link ProxyPlan} for nginx's `http` block. */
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

/** The first word of a list of variables, some of which are empty. */
const FIRST_WORD = '"~^ *([^ ]+)" $1;';

/** nginx allows this directive only outside the `http` block, so an included file cannot set it. */
const RELOAD_NOTE = `# Add this line at the top of nginx.conf, or each reload leaves a process behind:
#   worker_shutdown_timeout ${RELOAD_SECONDS_MAX}s;`;

export function nginxConfig(plan: ProxyPlan): string {
  const grpc = plan.grpc === undefined ? [] : grpcServer(plan, plan.grpc);
  return `${[HEADING, RELOAD_NOTE, ...maps(plan), ...httpServer(plan), ...grpc].join("\n")}\n`;
}

function maps({ first, routes, http }: ProxyPlan): readonly string[] {
  const names = [...http.upstreams.keys()].join("|");
  const rows = (patternOf: (namespaces: readonly string[]) => string): readonly string[] =>
    routes.map(({ installation, namespaces }) => `"~${patternOf(namespaces)}" ${installation};`);
  return [
    block("map $request_uri $baton_at", [`"~^/at/(${names})/" $1;`]),
    block("map $baton_at $baton_prefix", ['"~." /at/$baton_at;']),
    block("map $request_uri $baton_path", [
      `"~^/at/(?:${names})(/.*)" $1;`,
      "default $request_uri;",
    ]),
    block("map $baton_path $baton_webhook", ['"~^/webhooks/([^/?]+)/" $1;']),
    block('map "$baton_webhook $arg_namespace $http_baton_namespace" $baton_namespace', [
      FIRST_WORD,
    ]),
    // Patterns, because nginx compares plain keys without case.
    block("map $baton_namespace $baton_named", [
      ...rows((namespaces) => `^(?:${namespaces.map(spellingsOf).join("|")})$`),
      `default ${first};`,
    ]),
    block(
      'map " $arg_token $http_authorization" $baton_holder',
      rows((namespaces) => ` (?:run|key)_(?:${namespaces.map(tokenStartOf).join("|")})`),
    ),
    block('map "$baton_at $baton_holder $baton_named" $baton_home', [FIRST_WORD]),
    // The dashboard's scripts and its cookie name no namespace, so its pages move below the prefix of their home.
    block(`map "$baton_at ${first}" $baton_shown`, [FIRST_WORD]),
    block('map "$baton_shown $baton_named $arg_namespace $baton_path" $baton_moves', [
      String.raw`"~^([^ ]+) (?!\1 )[^ ]+ [^ ]+ /ui/" 1;`,
    ]),
    block("map $http_upgrade $baton_connection", ['"~." upgrade;']),
  ];
}

/** nginx does not decode the query. */
function spellingsOf(namespace: string): string {
  return namespace
    .replaceAll(".", "[.]")
    .replaceAll(":", "(?::|%3[Aa])")
    .replaceAll("/", "(?:/|%2[Ff])");
}

function httpServer(plan: ProxyPlan): readonly string[] {
  return server(plan, "proxy", plan.http, [
    "absolute_redirect off;",
    "if ($baton_moves) { return 302 /at/$baton_named$baton_path; }",
    `proxy_pass ${plan.caFile ? "https" : "http"}://baton_proxy_$baton_home$baton_path;`,
    "proxy_http_version 1.1;",
    "proxy_buffering off;",
    "proxy_request_buffering off;",
    "proxy_cookie_path ~^/$ $baton_prefix/;",
    "proxy_set_header Upgrade $http_upgrade;",
    "proxy_set_header Connection $baton_connection;",
    "proxy_set_header Host $http_host;",
    "proxy_set_header X-Forwarded-Prefix $baton_prefix;",
  ]);
}

function grpcServer(plan: ProxyPlan, listener: Listener): readonly string[] {
  const scheme = plan.caFile ? "grpcs" : "grpc";
  return server(plan, "grpc", listener, [
    `grpc_pass ${scheme}://baton_grpc_$baton_named;`,
    // The trailers of an error have up to 8 KiB. With its default of 4 KiB, nginx answers 502 in their place.
    "grpc_buffer_size 16k;",
  ]);
}

/** @param module the prefix of its directives */
function server(
  { certificateFile, caFile, resolver }: ProxyPlan,
  module: "proxy" | "grpc",
  { address, upstreams }: Listener,
  location: readonly string[],
): readonly string[] {
  const hosts = [...upstreams].map(([name, [one = ""]]) => `"~^${name}$" ${hostOf(one)};`);
  const verified = [
    `${module}_ssl_verify on;`,
    `${module}_ssl_trusted_certificate "${caFile}";`,
    `${module}_ssl_protocols TLSv1.2 TLSv1.3;`,
    `${module}_ssl_server_name on;`,
    `${module}_ssl_name $baton_${module}_host;`,
  ];
  return [
    ...(caFile ? [block(`map $baton_home $baton_${module}_host`, hosts)] : []),
    ...[...upstreams].map(([name, servers]) =>
      // By default, nginx would skip restarted servers for 10 s, which outlasts the leases of workers.
      block(`upstream baton_${module}_${name}`, [
        ...(resolver
          ? [
              `zone baton_${module}_${name} 256k;`,
              `resolver ${resolver} valid=${DNS_SECONDS_MAX}s;`,
            ]
          : []),
        ...servers.map(
          (one) =>
            `server ${one} fail_timeout=1s${resolver && hasHostName(one) ? " resolve" : ""};`,
        ),
        "keepalive 64;",
      ]),
    ),
    block("server", [
      `listen ${address}${certificateFile ? " ssl" : ""}${module === "grpc" ? " http2" : ""};`,
      ...(certificateFile
        ? [
            `ssl_certificate "${certificateFile}";`,
            `ssl_certificate_key "${certificateFile}";`,
            "ssl_protocols TLSv1.2 TLSv1.3;",
          ]
        : []),
      "client_max_body_size 0;",
      "client_body_timeout 1h;",
      ...(module === "grpc"
        ? ["http2_max_concurrent_streams 10000;", "keepalive_requests 1000000000;"]
        : []),
      block("location /", [
        ...location,
        `${module}_set_header X-Forwarded-For $proxy_add_x_forwarded_for;`,
        `${module}_connect_timeout 2s;`,
        `${module}_read_timeout 1h;`,
        `${module}_send_timeout 1h;`,
        ...(caFile ? verified : []),
      ]),
    ]),
  ];
}

function block(head: string, lines: readonly string[]): string {
  return [`${head} {`, ...lines.map((line) => line.replaceAll(/^/gm, "  ")), "}"].join("\n");
}

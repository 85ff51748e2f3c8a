/** Where the server is and how to talk to it. */
import { isPromise } from "node:util/types";

import { credentials as grpcCredentials, Metadata } from "@grpc/grpc-js";
import type { ChannelCredentials, ClientOptions } from "@grpc/grpc-js";

import { BatonError } from "../base/errors.ts";
import { withCredential } from "../base/gateway.ts";
import { KEEPALIVE_MS, KEEPALIVE_TIMEOUT_MS, MESSAGE_BYTES_MAX } from "../base/limits.ts";
import { shown } from "../base/shown.ts";
import { SDK } from "../base/version.ts";
import { portFileOf } from "../platform/private-socket.ts";
import { readCodec, type Codec } from "../values/codec.ts";
import { VALUES_HEADER } from "../values/opaque.ts";
import { resolveTls, tlsCredentials, type TlsOptions } from "./client-tls.ts";
import { readGatewayHeaders } from "./gateway-headers.ts";
import { loopbackTo } from "./loopback.ts";
import { throughProxies } from "./proxy-channel.ts";
import { grpcTarget } from "./several-servers.ts";
import { tunnelTo, type TunnelOptions } from "./tunnel.ts";

export interface ConnectionOptions {
  /**
   * The URL of a server; or `host:port` of its gRPC, or several separated by commas: when one is gone, another one is used.
   * @default the environment's BATON_ADDRESS, or "localhost:9000"
   */
  readonly address?: string | undefined;
  /** The namespace of queues, tasks, jobs and workers. @default the environment's BATON_NAMESPACE, or "default" */
  readonly namespace?: string | undefined;
  /** The API key that authenticates the calls. @default the environment's BATON_API_KEY */
  readonly apiKey?: string | undefined;
  /** A token of your identity provider, instead of an API key. A function is asked before every call and connection. */
  readonly token?: string | (() => string) | undefined;
  /**
   * TLS with the files named here, or with Node's authorities for `true`. @default the environment's BATON_CA_FILE,
   * BATON_CERT_FILE and BATON_KEY_FILE; without these, and without BATON_TLS=true, connections are not encrypted
   */
  readonly tls?: TlsOptions | boolean | undefined;
  /** Channel credentials of @grpc/grpc-js, instead of `tls`. */
  readonly credentials?: ChannelCredentials | undefined;
  /**
   * The URL of an HTTP proxy, or `false` for none. With "auto", HTTPS_PROXY, HTTP_PROXY and NO_PROXY decide.
   * See docs/network.md. @default the environment's BATON_PROXY, or "auto"
   */
  readonly proxy?: string | false | undefined;
  /**
   * Headers for a gateway with its own login: an object, a function that is asked before every call and connection, or lines of the form
   * `Name: value` or `@file`. @default the environment's BATON_GATEWAY_HEADERS
   */
  readonly gatewayHeaders?:
    | string
    | Readonly<Record<string, string>>
    | (() => Readonly<Record<string, string>>)
    | undefined;
  /** Encrypts payloads: the keys of `aesCodec`, or your own codec. @default the environment's BATON_CODEC_KEYS */
  readonly codec?: Codec | string | undefined;
}

/** The names of {@link ConnectionOptions}, for `optionNames`. */
export const CONNECTION_OPTIONS = {
  address: true,
  namespace: true,
  apiKey: true,
  token: true,
  tls: true,
  credentials: true,
  proxy: true,
  gatewayHeaders: true,
  codec: true,
} as const;

/** Options with their defaults. */
export interface Connection {
  readonly address: string;
  /** The address as a gRPC target. */
  readonly target: string;
  readonly namespace: string;
  readonly credentials: ChannelCredentials;
  readonly channelOptions: Partial<ClientOptions>;
  readonly codec?: Codec | undefined;
  /** Whether `token` is a function, so that each call can have a different identity. */
  readonly hasTokenFunction?: boolean;
  /** Creates the metadata of one call, with the current credentials. */
  readonly metadata: () => Metadata;
}

/** @throws BatonError invalid_argument: an address that is neither a URL nor `host:port`, a namespace that is no name, a key or token that no header can carry */
export function resolveConnection(options: ConnectionOptions): Connection {
  const address = options.address ?? process.env["BATON_ADDRESS"] ?? DEFAULT_ADDRESS;
  const namespace =
    options.namespace ?? (process.env["BATON_NAMESPACE"] || undefined) ?? DEFAULT_NAMESPACE;
  checkNamespace(namespace);
  const isLocal = SOCKET.test(address) || portFileOf(address) !== undefined;
  const gatewayNow = readGatewayHeaders(isLocal ? {} : options.gatewayHeaders);
  const tunnel = tunnelOf(address, { ...options, namespace, gatewayNow });
  if (tunnel === undefined && !ADDRESS.test(address) && !SOCKET.test(address)) {
    throw new BatonError(
      "invalid_argument",
      `address must be host:port of the server's gRPC, for instance ${DEFAULT_ADDRESS}, several separated by commas, or its URL, ` +
        `got ${JSON.stringify(address)}`,
      { address },
    );
  }
  const { token } = options;
  const apiKey = options.apiKey ?? (process.env["BATON_API_KEY"] || undefined);
  checkToken("apiKey", apiKey);
  if (typeof token === "string") checkToken("token", token);
  const credentialNow = (): string | undefined => {
    if (typeof token !== "function") return token ?? apiKey;
    const fresh = token();
    if (isPromise(fresh)) {
      const message = "the token function must return a string, so it cannot be async";
      throw new BatonError("invalid_argument", message, { option: "token" });
    }
    checkToken("token", fresh);
    return fresh;
  };
  const tls = (tunnel ?? options.credentials) === undefined ? resolveTls(options.tls) : undefined;
  const encrypted = tls && tlsCredentials(tls, firstHost(address));
  const servers = isLocal ? [] : (tunnel?.server ?? address).split(",");
  const scheme = /^http:\/\//i.test(address) ? "http" : "https";
  const direct =
    tunnel?.credentials ??
    options.credentials ??
    encrypted?.credentials ??
    grpcCredentials.createInsecure();
  const proxied = throughProxies(servers, scheme, options.proxy, direct);
  const askedName = encrypted?.askedName;
  return {
    address,
    namespace,
    target: proxied?.target ?? tunnel?.target ?? grpcTarget(address),
    credentials: proxied?.credentials ?? direct,
    channelOptions: {
      ...CHANNEL_OPTIONS,
      ...proxied?.options,
      ...(askedName !== undefined && { "grpc.ssl_target_name_override": askedName }),
    },
    codec: readCodec(options.codec),
    hasTokenFunction: typeof token === "function",
    metadata: () => {
      const metadata = new Metadata();
      metadata.set(VALUES_HEADER, "references");
      if (namespace !== DEFAULT_NAMESPACE) metadata.set("baton-namespace", namespace);
      // A gateway sees only the handshake of a WebSocket, and not the calls inside.
      const headers = withCredential(tunnel === undefined ? gatewayNow() : {}, credentialNow());
      for (const [name, value] of Object.entries(headers)) metadata.set(name, value);
      return metadata;
    },
  };
}

/** The options for another thread or process, which cannot be sent a function. @throws what the user's functions throw */
export function withCurrentCredentials(options: ConnectionOptions): ConnectionOptions {
  const { token, gatewayHeaders: headers } = options;
  return {
    ...options,
    token: typeof token === "function" ? token() : token,
    gatewayHeaders:
      typeof headers === "string" ? headers : headers && readGatewayHeaders(headers)(),
  };
}

function tunnelOf(
  address: string,
  options: TunnelOptions,
): (Pick<Connection, "target" | "credentials"> & { readonly server?: string }) | undefined {
  if (/^https?:\/\//i.test(address)) return tunnelTo(address, options);
  const file = portFileOf(address);
  return file === undefined ? undefined : loopbackTo(file);
}

/** Without the brackets of IPv6. */
function firstHost(address: string): string {
  return (address.split(",", 1)[0] ?? "").replace(/:\d+$/, "").replace(/^\[(.*)\]$/, "$1");
}

/** Applies the server's rule for names early, because the namespace is sent as a header, which cannot carry every string. */
function checkNamespace(namespace: string): void {
  if (NAMESPACE.test(namespace)) return;
  throw new BatonError(
    "invalid_argument",
    `namespace must be 1 to 128 letters, digits or _ - . : / and begin with a letter or digit, got ${shown(namespace)}`,
    { option: "namespace" },
  );
}

/** A token that was read from a file often ends in a line feed. gRPC would refuse it with an error that shows the token. */
function checkToken(option: "apiKey" | "token", token: string | undefined): void {
  const at = token?.search(/[^ -~]/) ?? -1;
  if (token === undefined || at === -1) return;
  throw new BatonError(
    "invalid_argument",
    `${option} must be printable ASCII, got ${JSON.stringify(token[at])} at index ${at} of ${token.length} characters`,
    { option },
  );
}

const DEFAULT_ADDRESS = "localhost:9000";
const DEFAULT_NAMESPACE = "default";
const NAMESPACE = /^[A-Za-z0-9][A-Za-z0-9_.:/-]{0,127}$/;
/** A name, an IPv4 address or an IPv6 address in brackets, and a port; up to 100 of them. */
const ADDRESS = /^(?:(?:[A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\]):\d{1,5}(?:,(?!$)|$)){1,100}$/;
/** A Unix socket, or a named pipe of Windows. */
const SOCKET = /^unix:(?:\/|\\\\\.\\pipe\\).+$/;

const CHANNEL_OPTIONS: Partial<ClientOptions> = {
  // A restart of the server takes a second; the defaults (1 s growing to 2 min) would be felt long after it.
  "grpc.initial_reconnect_backoff_ms": 100,
  "grpc.max_reconnect_backoff_ms": 1_000,
  // A watch can be silent for hours. Only keepalive pings detect that the server's machine is gone.
  "grpc.keepalive_time_ms": KEEPALIVE_MS,
  "grpc.keepalive_timeout_ms": KEEPALIVE_TIMEOUT_MS,
  "grpc.max_receive_message_length": MESSAGE_BYTES_MAX + 1024 * 1024,
  "grpc.max_send_message_length": -1,
  "grpc.primary_user_agent": SDK,
  // proxy-rules.ts reads the variables, because grpc-js would also send loopback through a proxy.
  "grpc.enable_http_proxy": 0,
  // Channelz would take a timestamp for every message.
  "grpc.enable_channelz": 0,
};

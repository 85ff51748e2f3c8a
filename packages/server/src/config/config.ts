/** Builds the `Config` of a server from its settings, and refuses combinations that are unsafe. */
import { isIPv4 } from "node:net";

import type { Retries } from "../engine/jobs/domain/job-spec.ts";
import type { ClaimRules, SingleSignOnConfig, TokenRules } from "../access/domain/access.ts";
import { AppError } from "../base/errors.ts";
import { memberNamed } from "../base/json/typed-values.ts";
import { CALLS_PER_SECOND_DEFAULT, IDENTITIES_PER_ADDRESS } from "../base/limits.ts";
import { nearestName } from "../base/nearest-name.ts";
import type { CallLimits } from "../base/token-bucket.ts";
import { passwordByCommand, type CurrentPassword } from "../db/login/password.ts";
import type { SchedulingPolicy } from "../engine/workers/domain/scheduling-policy.ts";
import { DEFAULT_SERVER_NAME } from "./default-server-name.ts";
import type { PluginEntry } from "./plugin-entries.ts";
import { settingDocs, Settings, type Profile, type Values } from "./settings.ts";
import { sharedConfigOf, statedOf, type SharedConfig, type Stated } from "./shared-settings.ts";
import type { InstallationSettings } from "../homes/domain/home.ts";

/** Organization of the authority that `baton certs init` makes. */
export const GENERATED_ORGANIZATION = "Baton generated certificates";

export interface TlsFiles {
  /** PEM: the server's certificate, followed by intermediate ones. */
  readonly certFile: string;
  readonly keyFile: string;
  /** PEM: authorities that sign client certificates. Absent: no client is asked for one. */
  readonly clientCaFile: string | undefined;
  /** Whether a client without a certificate is refused, or must show something else. */
  readonly clientCertificates: "required" | "optional";
}

/** How callers identify themselves. */
export interface AccessConfig {
  /** API keys with all permissions. */
  readonly administratorKeys: readonly string[];
  /** Whether a database without API keys gets one for its administrator. */
  readonly makesFirstKey: boolean;
  /** File with roles, see policy-file.ts. */
  readonly policyFile: string | undefined;
  /** Absent: there is no key to check tokens with, so none are accepted. */
  readonly tokens: TokenRules | undefined;
  readonly claims: ClaimRules;
  readonly singleSignOn: SingleSignOnConfig | undefined;
}

export interface KafkaSettings {
  readonly brokers: readonly string[];
  readonly eventsTopic: string | undefined;
  readonly jobsTopic: string | undefined;
  readonly username: string | undefined;
  readonly password: string | undefined;
  readonly saslMechanism: Values["BATON_KAFKA_SASL_MECHANISM"];
  /** Absent: the installation's default. */
  readonly group: string | undefined;
  readonly isTls: boolean;
}

export interface NatsSettings {
  readonly urls: readonly string[];
  readonly group: string;
  readonly streamPrefix: string;
}

/** What Conductor's executions publish. A listener is a URL or an event queue. */
export interface PublishingSettings {
  readonly runsKafkaPublish: boolean;
  readonly workflowListener: string | undefined;
  readonly workflowEvents: readonly string[] | undefined;
  readonly taskListener: string | undefined;
  readonly taskStatuses: readonly string[] | undefined;
  /** `name: value` */
  readonly listenerHeader: string | undefined;
}

/** What only the keys of other schedulers can set, see docs/compatibility.md. */
export interface CompatibilityConfig {
  /** The embedded PostgreSQL is removed when the server stops, unless its data directory exists. */
  readonly isTemporary?: boolean | undefined;
  /** A further port for gRPC. It may be the HTTP port. */
  readonly grpcPort?: number | undefined;
  /** What the keys `retry.*` say. Absent: none is set. */
  readonly retries?: Retries | undefined;
  /** Where access decisions about calls of the compatibility services go: `stdout`, `stderr`, the path of a file, or `off`. */
  readonly decisionLog?: string | undefined;
  /** The server was told to join a cluster. Without an address, it was only told that it is not the first server. */
  readonly join?: { readonly from: string; readonly hasAddress: boolean } | undefined;
  /** The key or variable that speaks of joining a cluster, even if this server is the first one. */
  readonly joinSetting?: string | undefined;
}

export interface Config extends SharedConfig {
  /** The shared settings that were given. A server takes the others from its database. */
  readonly stated: Stated;
  readonly compatibility: CompatibilityConfig;
  readonly profile: Profile;
  readonly databaseUrl: string | undefined;
  /** Absent in a single installation. */
  readonly installation?: InstallationSettings;
  /** Of standbys, for lists, search and charts. */
  readonly readDatabaseUrl: string | undefined;
  /** Absent: that of the URL. */
  readonly databasePassword: CurrentPassword | undefined;
  readonly dataDirectory: string | undefined;
  readonly host: string;
  /** Names and addresses that HTTP answers to besides the loopback ones. */
  readonly allowedHosts: readonly string[];
  /** Addresses and CIDR ranges. Absent: no forwarded header is believed. */
  readonly trustedProxies: readonly string[] | undefined;
  /** Absent: callers need no identity. */
  readonly access: AccessConfig | undefined;
  /** Whether a server without access control also serves requests that a proxy forwards, or that name a public host. */
  readonly allowsUnauthenticated: boolean;
  /** Address at which browsers reach this server, ending with a slash. Absent: that of their requests. */
  readonly publicUrl: string | undefined;
  /** Absent: HTTP and gRPC are not encrypted. */
  readonly tls: TlsFiles | undefined;
  /** Keys that encrypt secrets, as text, or the file with them. */
  readonly secrets: { readonly keys: string | undefined; readonly keyFile: string | undefined };
  readonly callLimit: CallLimits;
  readonly httpPort: number;
  readonly grpcPort: number;
  /** A further one for both, from the variable PORT. */
  readonly platformPort?: number | undefined;
  /** Absent: the usual one, or a free one. */
  readonly metricsPort: number | "off" | undefined;
  readonly metricsHost: string;
  readonly metricsPrefix: string;
  readonly metricsExtraPrefix?: string | undefined;
  readonly serverName: string;
  /** Absent: least-loaded, among the workers of this server only. */
  readonly schedulingPolicy: SchedulingPolicy | undefined;
  /** How long a server that was told to stop still serves calls. */
  readonly stopDelayMs: number;
  readonly clockDifferenceMsMax: number;
  readonly databaseConnections: number;
  /** Whether the server starts a worker for the queue `system`. */
  readonly hasSystemWorker: boolean;
  readonly plugins: readonly PluginEntry[];
  readonly heartbeatUrl: string | undefined;
  /** Absent: no Kafka. */
  readonly kafka: KafkaSettings | undefined;
  readonly amqpUrl: string | undefined;
  /** Whether credentials may travel to and from other machines without TLS. */
  readonly allowsUnencrypted: boolean;
  readonly nats: NatsSettings | undefined;
  readonly published: PublishingSettings;
  /** `database`, `stdout` or the path of a file. Absent: there is no audit log. */
  readonly audit: string | undefined;
  readonly logLevel: string;
  readonly outbox: { readonly isOn: boolean | undefined };
}

/**
 * Reads settings from variables. An empty variable counts as absent.
 *
 * @param placeOf where the value of a variable stands, for messages; @default the variable
 * @throws AppError invalid_config that names every wrong variable, and every unknown one that begins with BATON_
 */
export function readConfig(
  environment: Readonly<Record<string, string | undefined>>,
  placeOf: (name: string) => string = (name) => name,
): Config {
  const given = Object.entries(environment).filter(
    ([name, value = ""]) => value !== "" && !isServiceVariable(name, value),
  );
  const known = Object.fromEntries(given.filter(([name]) => name in Settings.shape));
  let parsed = Settings.safeParse(known);
  if (!parsed.success) {
    // Choices count in any letter case: `False` is a boolean of YAML.
    for (const issue of parsed.error.issues) {
      const name = String(issue.path[0]);
      const choice =
        issue.code === "invalid_value" ? memberNamed(issue.values, known[name]) : undefined;
      if (choice !== undefined) known[name] = String(choice);
    }
    parsed = Settings.safeParse(known);
  }
  const unknown = given.flatMap(([name]) => (isUnknown(name) ? [name] : []));
  if (!parsed.success || unknown.length > 0) {
    const secrets = new Set(settingDocs().flatMap((doc) => (doc.isSecret ? [doc.name] : [])));
    const wrong = (parsed.error?.issues ?? []).map((issue) => {
      const name = String(issue.path[0] ?? "");
      // A URL can carry a password.
      const isHidden = secrets.has(name) || /:.*@/.test(environment[name] ?? "");
      const received = isHidden ? "" : `, got ${JSON.stringify(environment[name])}`;
      return `${placeOf(name)}: ${issue.message}${received}`;
    });
    const problems = [
      ...wrong,
      // Without its value, which may be anything.
      ...unknown.map(
        (name) => `${name}: unknown setting (${nearestText(name, Object.keys(Settings.shape))})`,
      ),
    ];
    throw new AppError("invalid_config", `Invalid settings. ${problems.join(". ")}`);
  }
  const settings = parsed.data;
  const access = accessOf(settings);
  const audit = settings.BATON_AUDIT ?? (access === undefined ? "off" : "database");
  const tls = tlsOf(settings);
  const needsCertificate = tls?.clientCaFile !== undefined && tls.clientCertificates === "required";
  if (access === undefined && !needsCertificate && !isLoopback(settings.BATON_HOST)) {
    refuseOpenHost(settings);
  }
  if (
    settings.BATON_PROFILE === "production" &&
    access?.makesFirstKey === true &&
    !tls?.clientCaFile
  ) {
    throw new AppError(
      "invalid_config",
      "Production does not start without administrator credentials. Set BATON_ADMIN_KEY to a random " +
        "string, such as the output of `openssl rand -hex 32`, or use client certificates with BATON_TLS_CLIENT_CA_FILE.",
    );
  }
  if (settings.BATON_KAFKA_PUBLISH === "true" && settings.BATON_KAFKA_BROKERS === undefined)
    throw new AppError("invalid_config", "BATON_KAFKA_PUBLISH needs BATON_KAFKA_BROKERS.");
  return {
    ...sharedConfigOf(settings, environment["AWS_REGION"]),
    stated: statedOf(settings, known),
    compatibility: {},
    profile: settings.BATON_PROFILE,
    databaseUrl: settings.DATABASE_URL,
    readDatabaseUrl: settings.BATON_READ_DATABASE_URL,
    databasePassword: passwordByCommand(settings.BATON_DATABASE_PASSWORD_COMMAND),
    ...installationOf(settings),
    dataDirectory: settings.BATON_DATA_DIRECTORY,
    host: settings.BATON_HOST,
    allowedHosts: [
      settings.BATON_HOST,
      ...(settings.BATON_PUBLIC_URL === undefined
        ? []
        : [new URL(settings.BATON_PUBLIC_URL).hostname]),
      ...(settings.BATON_ALLOWED_HOSTS ?? []),
    ],
    trustedProxies: settings.BATON_TRUSTED_PROXIES,
    access,
    allowsUnauthenticated: settings.BATON_ALLOW_UNAUTHENTICATED === "true",
    publicUrl: settings.BATON_PUBLIC_URL,
    tls,
    secrets: { keys: settings.BATON_SECRETS_KEY, keyFile: settings.BATON_SECRETS_KEY_FILE },
    callLimit: callLimitOf(settings),
    httpPort: settings.BATON_HTTP_PORT,
    grpcPort: settings.BATON_GRPC_PORT,
    metricsPort: settings.BATON_METRICS_PORT,
    metricsHost: settings.BATON_METRICS_HOST,
    metricsPrefix: settings.BATON_METRICS_PREFIX,
    metricsExtraPrefix: settings.BATON_METRICS_EXTRA_PREFIX,
    serverName: settings.BATON_SERVER_NAME ?? DEFAULT_SERVER_NAME,
    schedulingPolicy: settings.BATON_SCHEDULING_POLICY,
    stopDelayMs: settings.BATON_STOP_DELAY_MS,
    clockDifferenceMsMax: settings.BATON_CLOCK_DIFFERENCE_MS_MAX,
    outbox: {
      isOn: settings.BATON_OUTBOX && settings.BATON_OUTBOX === "on",
    },
    databaseConnections: settings.BATON_DATABASE_CONNECTIONS,
    hasSystemWorker: settings.BATON_SYSTEM_WORKER === "on",
    plugins: settings.BATON_PLUGINS ?? [],
    heartbeatUrl: settings.BATON_HEARTBEAT_URL,
    kafka: settings.BATON_KAFKA_BROKERS && {
      brokers: settings.BATON_KAFKA_BROKERS,
      eventsTopic: settings.BATON_KAFKA_EVENTS_TOPIC,
      jobsTopic: settings.BATON_KAFKA_JOBS_TOPIC,
      username: settings.BATON_KAFKA_USERNAME,
      password: settings.BATON_KAFKA_PASSWORD,
      saslMechanism: settings.BATON_KAFKA_SASL_MECHANISM,
      group: settings.BATON_KAFKA_GROUP,
      isTls: settings.BATON_KAFKA_TLS === "true",
    },
    amqpUrl: settings.BATON_AMQP_URL,
    allowsUnencrypted: settings.BATON_ALLOW_UNENCRYPTED === "true",
    nats: settings.BATON_NATS_URL && {
      urls: settings.BATON_NATS_URL,
      group: settings.BATON_NATS_GROUP,
      streamPrefix: settings.BATON_NATS_STREAM_PREFIX,
    },
    published: {
      runsKafkaPublish: settings.BATON_KAFKA_PUBLISH === "true",
      workflowListener: settings.BATON_CONDUCTOR_WORKFLOW_LISTENER,
      workflowEvents: settings.BATON_CONDUCTOR_WORKFLOW_EVENTS,
      taskListener: settings.BATON_CONDUCTOR_TASK_LISTENER,
      taskStatuses: settings.BATON_CONDUCTOR_TASK_STATUSES,
      listenerHeader: settings.BATON_CONDUCTOR_LISTENER_HEADER,
    },
    audit: audit === "off" ? undefined : audit,
    logLevel: settings.BATON_LOG_LEVEL,
  };
}

function accessOf(settings: Values): AccessConfig | undefined {
  const { BATON_PROFILE: profile, BATON_ADMIN_KEY: key } = settings;
  const access = settings.BATON_ACCESS ?? (profile === "development" ? "off" : "on");
  if (access === "off") return undefined;
  return {
    administratorKeys: key === undefined ? [] : [key],
    makesFirstKey: key === undefined,
    policyFile: settings.BATON_POLICY_FILE,
    tokens: tokenRulesOf(settings),
    claims: claimRulesOf(settings),
    singleSignOn:
      settings.BATON_OIDC_ISSUER === undefined
        ? undefined
        : {
            issuer: settings.BATON_OIDC_ISSUER,
            clientId: settings.BATON_OIDC_CLIENT_ID,
            clientSecret: settings.BATON_OIDC_CLIENT_SECRET,
            clientAuth: settings.BATON_OIDC_CLIENT_AUTH,
            scopes: settings.BATON_OIDC_SCOPES.match(/[^\s,]+/g) ?? [],
          },
  };
}

function claimRulesOf(settings: Values): ClaimRules {
  return {
    nameClaim: settings.BATON_JWT_NAME_CLAIM,
    rolesClaims: settings.BATON_JWT_ROLES_CLAIM,
    namespacesClaim: settings.BATON_JWT_NAMESPACES_CLAIM,
    namespaces: settings.BATON_JWT_NAMESPACES,
  };
}

function tokenRulesOf(settings: Values): TokenRules | undefined {
  const secret = settings.BATON_JWT_SECRET;
  const keyFile = settings.BATON_JWT_KEY_FILE;
  const keysUrl = settings.BATON_JWT_KEYS_URL;
  if ((secret ?? keyFile ?? keysUrl) === undefined) return undefined;
  if ((keyFile ?? keysUrl) !== undefined && settings.BATON_JWT_ISSUER === undefined) {
    throw new AppError(
      "invalid_config",
      `${keysUrl === undefined ? "BATON_JWT_KEY_FILE" : "BATON_JWT_KEYS_URL"} needs BATON_JWT_ISSUER, because a provider can sign the ` +
        "tokens of all its tenants with the same keys. Set it to the claim iss of your tokens, which `baton tokens inspect` shows.",
    );
  }
  return {
    secret,
    keyFile,
    keysUrl,
    issuer: settings.BATON_JWT_ISSUER,
    audience: settings.BATON_JWT_AUDIENCE,
    toleranceMs: settings.BATON_JWT_TOLERANCE_MS,
    ...claimRulesOf(settings),
  };
}

/** Without access control, an address that other machines can reach needs BATON_ALLOW_UNAUTHENTICATED. Production refuses it even then. */
function refuseOpenHost(settings: Values): void {
  const host = settings.BATON_HOST;
  if (settings.BATON_PROFILE === "production") {
    throw new AppError(
      "invalid_config",
      `Production does not start with open access on ${host}: everyone who reaches that address could run jobs. ` +
        "Remove BATON_ACCESS=off, or set BATON_HOST to a loopback address.",
      { host },
    );
  }
  if (settings.BATON_ALLOW_UNAUTHENTICATED === "true") return;
  throw new AppError(
    "invalid_config",
    `BATON_HOST: expected a loopback address such as 127.0.0.1, got ${JSON.stringify(host)}. ` +
      "Without access control, everyone who reaches that address could run jobs. Set BATON_ACCESS=on. If a firewall or a " +
      "private network protects the address, you can set BATON_ALLOW_UNAUTHENTICATED=true instead.",
    { host },
  );
}

function callLimitOf(settings: Values): CallLimits {
  const { BATON_CALLS_PER_SECOND: given, BATON_ADDRESS_CALLS_PER_SECOND: ofAddress } = settings;
  const perSecond = given ?? CALLS_PER_SECOND_DEFAULT;
  const burst = settings.BATON_CALLS_BURST ?? 2 * perSecond;
  const includesLoopback = given !== undefined;
  const times = IDENTITIES_PER_ADDRESS;
  const address =
    ofAddress === undefined
      ? { perSecond: times * perSecond, burst: times * burst, includesLoopback }
      : { perSecond: ofAddress, burst: 2 * ofAddress, includesLoopback: true };
  return {
    identity: perSecond === 0 ? undefined : { perSecond, burst, includesLoopback },
    address: address.perSecond === 0 ? undefined : address,
  };
}

/** @throws AppError invalid_config: a part of the files is missing */
function tlsOf(settings: Values): TlsFiles | undefined {
  const certFile = settings.BATON_TLS_CERT_FILE;
  const keyFile = settings.BATON_TLS_KEY_FILE;
  const clientCaFile = settings.BATON_TLS_CLIENT_CA_FILE;
  if (certFile !== undefined && keyFile !== undefined) {
    const clientCertificates = settings.BATON_TLS_CLIENT_CERTIFICATES;
    return { certFile, keyFile, clientCaFile, clientCertificates };
  }
  if ((certFile ?? keyFile ?? clientCaFile) === undefined) return undefined;
  const missing = certFile === undefined ? "BATON_TLS_CERT_FILE" : "BATON_TLS_KEY_FILE";
  throw new AppError(
    "invalid_config",
    `${missing} is missing: TLS needs a certificate and its key. \`baton certs init\` makes them for a test.`,
  );
}

/** What to say of a name that is not known. */
export function nearestText(name: string, known: readonly string[]): string {
  const nearest = nearestName(name, known);
  return nearest === undefined ? "docs/configuration.md lists all" : `did you mean ${nearest}?`;
}

/** Variables that begin like settings and are not for the server: of clients, of built-in tasks, of tests. */
const OTHERS =
  /^BATON_(ADDRESS$|URL$|NAMESPACE$|API_KEY$|CODE_VERSION$|CODEC_KEYS$|TLS$|CA_FILE$|CERT_FILE$|KEY_FILE$|PROXY$|GATEWAY_HEADERS$|OUTBOX_DATABASE_URL$|WORKER_|TASKS_|TEST_|TORTURE_)/;

/** The first installation needs the URL too. Otherwise a further one that lacks it by mistake would become a second first, for good. */
function installationOf(settings: Values): Pick<Config, "installation"> {
  const { BATON_INSTALLATION: name, BATON_HOMES_DATABASE_URL: homesUrl } = settings;
  if (name !== undefined && homesUrl !== undefined) return { installation: { name, homesUrl } };
  if ((name ?? homesUrl) === undefined) return {};
  throw new AppError(
    "invalid_config",
    "Set both BATON_INSTALLATION and BATON_HOMES_DATABASE_URL. In the first installation, that URL is its own DATABASE_URL.",
  );
}

function isUnknown(name: string): boolean {
  return name.startsWith("BATON_") && !(name in Settings.shape) && !OTHERS.test(name);
}

/** Kubernetes tells every container of every service: one called baton-grpc sets `BATON_GRPC_PORT=tcp://10.0.0.1:9000`. */
export function isServiceVariable(name: string, value = ""): boolean {
  if (/_SERVICE_(HOST|PORT)|_PORT_\d+_(TCP|UDP|SCTP)/.test(name)) return true;
  return name.endsWith("_PORT") && /^(tcp|udp|sctp):\/\//.test(value);
}

/** Whether a host is this machine for certain. Names other than localhost may lead anywhere, tomorrow if not today. */
export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || (isIPv4(host) && host.startsWith("127."));
}

/**
 * Settings: one row each. Names of variables, options and keys of files, their checks, the JSON Schema and the table in
 * docs/configuration.md all come from here.
 */
import { isIPv6 } from "node:net";
import { readMilliseconds } from "@baton/sdk/time";
import { z } from "zod";

import { DATABASE_URL_RULE, readDatabaseUrl } from "../db/login/database-url.ts";
import {
  ATTEMPT_TIMEOUT_MS_DEFAULT,
  AUDIT_DAYS_DEFAULT,
  CALLS_PER_SECOND_DEFAULT,
  CALLS_PER_SECOND_MAX,
  CLOCK_DIFFERENCE_MS_MAX,
  CONDUCTOR_PAYLOAD_BYTES_MAX_DEFAULT,
  IDEMPOTENCY_MS_DEFAULT,
  IDENTITIES_PER_ADDRESS,
  LEASE_MS_MAX,
  LEASE_MS_MIN,
  PAYLOAD_BYTES_MAX_DEFAULT,
  RETENTION_DAYS_MAX,
  RETENTION_FINISHED_DAYS_DEFAULT,
  TIMEOUT_MS_MAX,
  VALUE_BYTES_MAX_DEFAULT,
} from "../base/limits.ts";
import { SCHEDULING_POLICIES } from "../engine/workers/domain/scheduling-policy.ts";
import { readSecretKeys } from "../engine/secrets/domain/sealed-secret.ts";
import { CHANNEL_ADDRESSES } from "../notifications/domain/channel-addresses.ts";
import { PluginEntries } from "./plugin-entries.ts";
import { INSTALLATION_NAME } from "../homes/domain/home.ts";

declare module "zod" {
  interface GlobalMeta {
    /** Keys by which configuration files of other schedulers name the setting. */
    readonly otherKeys?: readonly string[];
    /** Its value is never shown. */
    readonly isSecret?: boolean;
    /** SIGHUP applies a new value; others need a restart. */
    readonly isReloadable?: boolean;
  }
}

const DAY_MS = 86_400_000;
/** Digits only: `Number` would take a blank for 0 and "0x50" for 80. */
export const whole = (least: number, most: number) =>
  z
    .string()
    .refine(
      (text) => /^\d{1,15}$/.test(text) && Number(text) >= least && Number(text) <= most,
      `must be a whole number from ${least} to ${most}`,
    )
    .meta({ type: "integer", minimum: least, maximum: most })
    .transform(Number);
const commaList = z.string().transform((text) => text.split(",").map((part) => part.trim()));
const metricsPrefix = z
  .string()
  .regex(/^[a-zA-Z_][a-zA-Z0-9_]{0,63}$/, "must be 1 to 64 letters, digits or _");
/** Names separated by commas. */
const nameList = commaList.refine(
  (parts) => parts.every((part) => part !== ""),
  "must be names separated by commas",
);
const addressRange = z.union([z.ipv4(), z.ipv6(), z.cidrv4(), z.cidrv6()]);
const port = whole(0, 65_535);
/** Milliseconds, or numbers with units such as `5m` and `1m30s`. */
export const duration = (most: number) =>
  z
    .string()
    .transform((text) => readMilliseconds(text) ?? Number.NaN)
    .refine((ms) => ms <= most, "must be milliseconds, or a number with a unit such as 90s or 5m")
    .meta({ type: ["integer", "string"] });
export const JWT_SECRET_CHARACTERS_MIN = 32;
const days = whole(1, RETENTION_DAYS_MAX);
export const SECRET_KEYS_RULE = "must be keys of 64 hexadecimal digits, separated by commas";
const someText = z.string().min(1);
const optionalText = someText.optional();
const offByDefault = z.enum(["true", "false"]).default("false");
const httpUrl = z.url({ protocol: /^https?$/, error: "must be an http or https URL" });
const databaseUrl = z
  .string()
  .transform(readDatabaseUrl)
  .refine((url) => url !== undefined, DATABASE_URL_RULE)
  .optional();

export const PROFILES = ["development", "staging", "production"] as const;
export type Profile = (typeof PROFILES)[number];

const KAFKA_SASL_MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] as const;

const kafkaTopic = z
  .string()
  .regex(/^[\w.-]{1,249}$/, "must be a topic: letters, digits, dots, dashes and underscores")
  .optional();

const natsName = z
  .string()
  .regex(/^[\w.-]{1,100}$/, "must be 1 to 100 letters, digits, dots, dashes or underscores");
const statusListener = z
  .string()
  .refine(
    (text) =>
      /^https?:/.test(text)
        ? URL.parse(text)?.username === ""
        : /^(?!conductor:)[\w-]+:[^\s/]\S*$/.test(text),
    "must be an http or https URL without a user, or an event queue such as kafka:topic",
  )
  .optional();
const namesAmong = (known: string) =>
  nameList.refine(
    (names) => names.every((name) => known.split(",").includes(name)),
    `must be some of ${known}`,
  );

/** Name of the variable, what it takes, its default, what it means. */
const SETTINGS = {
  BATON_PROFILE: z
    .enum(PROFILES)
    .default("development")
    .describe(
      "development, staging or production. It selects the configuration file, and production refuses unsafe settings.",
    ),
  BATON_CONFIG_FILE: optionalText.describe(
    "YAML file with settings. Default: baton.PROFILE.yaml or baton.yaml in the current directory, if it exists.",
  ),
  DATABASE_URL: databaseUrl.meta({
    description:
      "Connection string of your PostgreSQL (15 to 19). With several hosts, as in postgres://baton@a:5432,b:5432/baton, connections follow the primary. Without it, Baton uses the embedded one.",
    isSecret: true,
  }),
  BATON_READ_DATABASE_URL: databaseUrl.meta({
    description:
      "Connection string of a streaming standby, for lists, search and charts. The primary answers while it is behind or down. See docs/postgresql.md.",
    isSecret: true,
  }),
  BATON_INSTALLATION: z
    .string()
    .regex(
      INSTALLATION_NAME,
      "must be up to 32 small letters, digits or hyphens, begin with a letter, and not be default",
    )
    .optional()
    .describe(
      "Permanent name of this installation, if there are several. See docs/installations.md.",
    ),
  BATON_HOMES_DATABASE_URL: databaseUrl.meta({
    description:
      "With several installations: connection string of the first one's database, which stores the home of each namespace.",
    isSecret: true,
  }),
  BATON_DATABASE_PASSWORD_COMMAND: optionalText.meta({
    description:
      "Shell command that prints the current password for new database connections, such as an IAM token.",
    isSecret: true,
  }),
  BATON_DATA_DIRECTORY: optionalText.meta({
    description:
      "Data directory of the embedded PostgreSQL. Default: .baton in the current directory. Production needs this setting or DATABASE_URL.",
    otherKeys: ["cluster.data_dir"],
  }),
  BATON_HOST: someText.default("127.0.0.1").describe("Address on which HTTP and gRPC listen."),
  BATON_ACCESS: z
    .enum(["on", "off"])
    .optional()
    .describe(
      "on: callers need an API key or a token, see docs/access.md. off: direct requests on loopback have full access. Default: off in the profile development, otherwise on.",
    ),
  BATON_ADMIN_KEY: z.string().min(32, "must have at least 32 characters").optional().meta({
    description:
      "An API key with all permissions. Without it, the first start with access control prints one.",
    isSecret: true,
  }),
  BATON_POLICY_FILE: optionalText.meta({
    description: "File with roles and their permissions, see docs/access.md.",
    otherKeys: ["security.rbac.policy_file"],
    isReloadable: true,
  }),
  BATON_JWT_SECRET: z
    .string()
    .min(JWT_SECRET_CHARACTERS_MIN, `must have at least ${JWT_SECRET_CHARACTERS_MIN} characters`)
    .optional()
    .meta({
      description:
        "Shared secret for JWTs signed with HS256, HS384 or HS512. Enables JWT authentication.",
      otherKeys: ["security.jwt.secret_key"],
      isSecret: true,
    }),
  BATON_JWT_KEY_FILE: optionalText.meta({
    description:
      "File with the public keys of your identity provider, PEM or JWKS. It may change while the server runs.",
    otherKeys: ["security.jwt.public_key_path"],
  }),
  BATON_JWT_KEYS_URL: httpUrl.optional().describe("JWKS URL of your identity provider."),
  BATON_JWT_ISSUER: optionalText.meta({
    description:
      "Required issuer (iss) of tokens. BATON_JWT_KEY_FILE and BATON_JWT_KEYS_URL need it.",
    otherKeys: ["security.jwt.issuer"],
  }),
  BATON_JWT_AUDIENCE: someText.default("baton").meta({
    description: "Required audience (aud) of tokens.",
    otherKeys: ["security.jwt.audience"],
  }),
  BATON_JWT_TOLERANCE_MS: whole(0, 600_000)
    .default(30_000)
    .describe("Allowed clock skew between the identity provider and Baton."),
  BATON_JWT_NAME_CLAIM: optionalText.describe(
    "The claim that names a caller. Your provider must keep it unique. Default: preferred_username, a verified email, sub or client_id; a name then belongs to the first subject that uses it.",
  ),
  BATON_JWT_ROLES_CLAIM: nameList
    .default(["roles"])
    .describe("Claims that name the roles, separated by commas. For Keycloak: realm_access.roles."),
  BATON_JWT_NAMESPACES_CLAIM: someText
    .default("namespaces")
    .describe("The claim that lists the namespaces. * means all."),
  BATON_JWT_NAMESPACES: nameList
    .default(["default"])
    .describe("Namespaces of tokens without that claim, separated by commas. * means all."),
  BATON_OIDC_ISSUER: httpUrl
    .optional()
    .describe("OpenID Connect (OIDC) issuer URL, for single sign-on to the dashboard."),
  BATON_OIDC_CLIENT_ID: someText.default("baton").describe("OIDC client id."),
  BATON_OIDC_CLIENT_SECRET: optionalText.meta({
    description: "OIDC client secret. Public clients have none.",
    isSecret: true,
  }),
  BATON_OIDC_CLIENT_AUTH: z
    .enum(["client_secret_basic", "client_secret_post"])
    .optional()
    .describe(
      "How the client secret is sent: client_secret_basic or client_secret_post. Default: client_secret_post if the provider's discovery document lists it.",
    ),
  BATON_OIDC_SCOPES: z
    .string()
    .default("openid profile email")
    .describe("OIDC scopes to request, separated by spaces or commas. openid is always requested."),
  BATON_PUBLIC_URL: httpUrl
    .transform((url) => (url.endsWith("/") ? url : `${url}/`))
    .optional()
    .describe(
      "External URL of Baton, for links in approvals and notifications, and the OIDC redirect URI. Default: the server's own address for links, and the request's for the redirect URI.",
    ),
  BATON_AUDIT: optionalText.describe(
    "Where the audit log goes: database, stdout, the path of a file, or off. Default: database with access control, otherwise off.",
  ),
  BATON_AUDIT_DAYS: days
    .default(AUDIT_DAYS_DEFAULT)
    .describe("Number of days to keep the audit log in the database."),
  BATON_ALLOW_UNAUTHENTICATED: offByDefault.describe(
    "Without access control, true allows forwarded requests, public host names, and a BATON_HOST that other machines can reach. Everyone who reaches the server has full access.",
  ),
  BATON_ALLOW_UNENCRYPTED: offByDefault.describe(
    "true lets credentials cross the network without TLS: API keys in production, and those of brokers, channels and trace collectors. For a service mesh or a private network.",
  ),
  BATON_ALLOWED_HOSTS: commaList
    .refine(
      (names) => names.every((name) => /^(\*|[\w.-]+)$/.test(name) || isIPv6(name)),
      "must be host names or addresses without scheme and port, separated by commas",
    )
    .optional()
    .describe(
      "Comma-separated host names that HTTP accepts, and whose web pages may call it. Loopback names and BATON_HOST are always accepted. * accepts any name.",
    ),
  BATON_TRUSTED_PROXIES: nameList
    .refine(
      (ranges) => ranges.every((range) => addressRange.safeParse(range).success),
      "must be IP addresses or CIDR ranges such as 10.0.0.0/8, separated by commas",
    )
    .optional()
    .describe(
      "Comma-separated addresses and CIDR ranges of proxies whose X-Forwarded-For and X-Forwarded-Prefix are trusted. Default: none.",
    ),
  BATON_TLS_CERT_FILE: optionalText.meta({
    description:
      "PEM file with the server's certificate, followed by intermediate ones. HTTP and gRPC then accept only TLS. A renewed file is used within seconds.",
    otherKeys: ["security.tls.cert_file"],
  }),
  BATON_TLS_KEY_FILE: optionalText.meta({
    description: "PEM file with the server's private key.",
    otherKeys: ["security.tls.key_file"],
  }),
  BATON_TLS_CLIENT_CA_FILE: optionalText.meta({
    description: "PEM file with the CAs that sign client certificates. Enables mutual TLS.",
    otherKeys: ["security.tls.ca_file"],
  }),
  BATON_TLS_CLIENT_CERTIFICATES: z
    .enum(["required", "optional"])
    .default("required")
    .describe(
      "required: every client needs a certificate. optional: an API key or token is enough, for example for browsers.",
    ),
  BATON_CALLS_PER_SECOND: whole(0, CALLS_PER_SECOND_MAX)
    .optional()
    .meta({
      description: `API rate limit per identity on this server, in calls per second. 0: no limit. Default: ${CALLS_PER_SECOND_DEFAULT}, and no limit for local clients.`,
      otherKeys: ["security.rate_limit.requests_per_sec"],
      isReloadable: true,
    }),
  BATON_CALLS_BURST: whole(1, CALLS_PER_SECOND_MAX)
    .optional()
    .meta({
      description: "Burst size of the API rate limit. Default: twice BATON_CALLS_PER_SECOND.",
      otherKeys: ["security.rate_limit.burst"],
      isReloadable: true,
    }),
  BATON_ADDRESS_CALLS_PER_SECOND: whole(0, CALLS_PER_SECOND_MAX)
    .optional()
    .meta({
      description: `API rate limit for all identities at one address, such as a proxy, with a burst of twice that. 0: no limit. Default: ${IDENTITIES_PER_ADDRESS} times the limit per identity.`,
      isReloadable: true,
    }),
  BATON_SECRETS_KEY: z
    .string()
    .refine((text) => readSecretKeys(text) !== undefined, SECRET_KEYS_RULE)
    .optional()
    .meta({
      description:
        "Key that encrypts secrets: 64 hexadecimal digits, the same on all servers. Several keys are separated by commas; the first one encrypts. Default: a generated key in the data directory.",
      isSecret: true,
    }),
  BATON_SECRETS_KEY_FILE: optionalText.describe(
    "File with the keys, one on each line, instead of BATON_SECRETS_KEY. A changed file is used at once.",
  ),
  BATON_HTTP_PORT: port
    .default(8080)
    .meta({ description: "HTTP port. 0 picks a free port.", otherKeys: ["cluster.http_port"] }),
  BATON_GRPC_PORT: port.default(9000).meta({
    description: "gRPC port, which may be the HTTP port. 0 picks a free port.",
    otherKeys: ["grpc.master_port"],
  }),
  BATON_METRICS_PORT: port
    .or(z.literal("off"))
    .optional()
    .meta({
      description:
        "Prometheus metrics port. 0 picks a free port, off disables metrics. Default: 9090, or a free port if that is in use.",
      otherKeys: ["metrics.port", "scheduler.metrics_port"],
    }),
  BATON_METRICS_HOST: someText
    .default("127.0.0.1")
    .describe("Address on which metrics listen. Everyone who reaches it can read them."),
  BATON_METRICS_PREFIX: metricsPrefix.default("baton").describe("Prefix of metric names."),
  BATON_METRICS_EXTRA_PREFIX: metricsPrefix
    .optional()
    .describe(
      "A second prefix under which a server serves every metric, for dashboards that expect other names.",
    ),
  BATON_SERVER_NAME: someText
    .max(128)
    .optional()
    .meta({
      description: "Name of this server. Default: host name, process id and a random suffix.",
      otherKeys: ["cluster.node_id"],
    }),
  BATON_SCHEDULING_POLICY: z
    .enum(SCHEDULING_POLICIES)
    .optional()
    .meta({
      description:
        "How a job's worker is chosen among the workers of all servers: least-loaded, round-robin, capacity-aware (most free slots), priority (least-loaded for priority 7 and above, otherwise random) or random. Give all servers the same value. Default: a server prefers the least loaded of its own workers, which is faster.",
      otherKeys: ["scheduler.scheduling_policy"],
    }),
  BATON_STOP_DELAY_MS: whole(0, 30_000)
    .default(0)
    .describe(
      "Shutdown delay: how long a stopping or drained server keeps serving callers and workers while /ready returns 503, so that load balancers can remove it.",
    ),
  BATON_CLOCK_DIFFERENCE_MS_MAX: whole(1_000, 31 * 24 * 60 * 60 * 1_000)
    .default(CLOCK_DIFFERENCE_MS_MAX)
    .describe(
      "Maximum clock skew between a server and the database. A server with more does not start.",
    ),
  BATON_CLUSTER_SERVER_LEASE_MS: whole(LEASE_MS_MIN, LEASE_MS_MAX)
    .optional()
    .describe(
      "Failure detection: a server that has not renewed its lease for this long is declared dead. Default: 5000.",
    ),
  BATON_CLUSTER_WORKER_LEASE_MS: whole(LEASE_MS_MIN, LEASE_MS_MAX)
    .optional()
    .describe(
      "Lease of workers that set none: how long they keep their jobs without contact. Default: 7000.",
    ),
  BATON_OUTBOX: z
    .enum(["on", "off"])
    .optional()
    .describe(
      "Whether the server takes the entries of an outbox in its own database. Default: on, but off with access control or after an upgrade.",
    ),
  BATON_OUTBOX_ROLE: z
    .string()
    .min(1)
    .optional()
    .describe(
      "The role with which servers submit outbox entries. Default: the permissions jobs:submit, runs:start, runs:change and app_events:emit.",
    ),
  BATON_DATABASE_CONNECTIONS: whole(4, 500)
    .default(12)
    .describe(
      "Maximum number of PostgreSQL connections for running jobs. Baton uses 7 more: 4 for lists, 1 for leases, 1 for notifications, 1 for vacuum. Where connections are scarce it takes fewer by itself, down to 5 in all.",
    ),
  BATON_PAYLOAD_BYTES_MAX: whole(1_024, 16 * 1024 * 1024)
    .default(PAYLOAD_BYTES_MAX_DEFAULT)
    .meta({
      description:
        "Maximum size of an input or result that is stored with its job, in bytes. Larger values are stored by reference, up to BATON_VALUE_BYTES_MAX.",
      otherKeys: ["grpc.max_msg_size"],
    }),
  BATON_CONDUCTOR_PAYLOAD_BYTES_MAX: whole(1_024, 16 * 1024 * 1024)
    .default(CONDUCTOR_PAYLOAD_BYTES_MAX_DEFAULT)
    .describe(
      "Maximum size of inputs and outputs of Conductor's workflows and tasks, in bytes. BATON_PAYLOAD_BYTES_MAX applies if it is larger.",
    ),
  BATON_VALUE_BYTES_MAX: whole(0, 256 * 1024 * 1024)
    .optional()
    .describe(
      `Maximum size of a value that is stored by reference, in bytes. 0 turns large values off. Default: ${VALUE_BYTES_MAX_DEFAULT}, or 0 if BATON_PAYLOAD_BYTES_MAX is below its default.`,
    ),
  BATON_VALUE_STORE: z
    .string()
    .refine(
      (text) => /^(postgresql|s3:\/\/[\w.-]{3,255}(\/[\w=-][\w.=-]*)*\/?)$/.test(text),
      "must be postgresql or s3://bucket/prefix",
    )
    .default("postgresql")
    .describe(
      "Where large values are stored: postgresql, or s3://bucket/prefix with credentials from the AWS default provider chain.",
    ),
  BATON_S3_ENDPOINT: httpUrl
    .refine((url) => !url.includes("@"), "must have no user or password")
    .optional()
    .describe("URL of an S3-compatible server, which gets path-style requests. Default: AWS."),
  BATON_S3_REGION: z
    .string()
    .regex(/^[a-zA-Z\d-]{1,63}$/, "must be a region such as eu-west-1")
    .optional()
    .describe(
      "Region of the bucket. Default: AWS_REGION; otherwise us-east-1 with BATON_S3_ENDPOINT, and the AWS profile's without.",
    ),
  BATON_S3_ADDRESSING: z
    .enum(["path", "virtual"])
    .optional()
    .describe(
      "Whether requests name the bucket in the path or in the host name, which Alibaba OSS and Tencent COS need. Default: path with BATON_S3_ENDPOINT, otherwise virtual.",
    ),
  BATON_ATTEMPT_TIMEOUT_MS: duration(TIMEOUT_MS_MAX)
    .default(ATTEMPT_TIMEOUT_MS_DEFAULT)
    .meta({
      description:
        "Attempt timeout when neither the job nor its task sets one: milliseconds, or a number with a unit such as 5m. 0 means none.",
      otherKeys: ["scheduler.job_timeout"],
      isReloadable: true,
    }),
  BATON_IDEMPOTENCY_MS: whole(60_000, 365 * DAY_MS)
    .default(IDEMPOTENCY_MS_DEFAULT)
    .describe(
      "How long an idempotency key lasts after the end of its job or run, in milliseconds.",
    ),
  BATON_RETENTION_FINISHED_DAYS: days
    .default(RETENTION_FINISHED_DAYS_DEFAULT)
    .describe("Number of days to keep succeeded and cancelled jobs with their results."),
  BATON_RETENTION_DEAD_DAYS: whole(0, RETENTION_DAYS_MAX)
    .default(0)
    .describe(
      "Number of days after which dead jobs and failed runs are deleted, even if no one has looked at them. With 0, they stay until 30 days after their repair or dismissal.",
    ),
  BATON_CHANNEL_ADDRESSES: z
    .enum(CHANNEL_ADDRESSES)
    .optional()
    .describe(
      "Addresses that notification channels may connect to: public; private, which adds private networks; local, which adds this machine. Default: private, and local in baton dev.",
    ),
  BATON_SYSTEM_WORKER: z
    .enum(["on", "off"])
    .default("on")
    .describe(
      "Whether the server runs the steps script, jq and http of workflows, in a process of its own. off: run `baton worker --queues system` instead.",
    ),
  BATON_PLUGINS: PluginEntries.optional()
    .describe(
      "Packages or files of plugins, separated by commas, or JSON with their settings. See docs/plugins.md.",
    )
    .meta({ isSecret: true, type: ["string", "array", "object"] }),
  BATON_HEARTBEAT_URL: httpUrl
    .optional()
    .describe(
      "URL that each server calls every minute while it works. A monitoring service can raise an alarm when the calls stop.",
    ),
  BATON_KAFKA_BROKERS: commaList
    .refine(
      (brokers) => brokers.every((broker) => /^[\w.-]+:\d{1,5}$/.test(broker)),
      "must be host:port, separated by commas",
    )
    .optional()
    .describe("Kafka brokers as host:port, separated by commas. See docs/kafka.md."),
  BATON_KAFKA_EVENTS_TOPIC: kafkaTopic.describe("Topic to which all events are sent."),
  BATON_KAFKA_JOBS_TOPIC: kafkaTopic.describe("Topic whose messages are submitted as jobs."),
  BATON_KAFKA_USERNAME: optionalText.describe("User for SASL."),
  BATON_KAFKA_PASSWORD: optionalText.meta({ description: "Password for SASL.", isSecret: true }),
  BATON_KAFKA_SASL_MECHANISM: z
    .enum(KAFKA_SASL_MECHANISMS)
    .default("PLAIN")
    .describe("SASL mechanism: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512."),
  BATON_KAFKA_GROUP: z
    .string()
    .regex(/^[\w.-]{1,200}$/, "must be 1 to 200 letters, digits, dots, dashes or underscores")
    .optional()
    .describe(
      "Consumer group for jobs; event handlers add -conductor. Default: see docs/kafka.md.",
    ),
  BATON_KAFKA_TLS: offByDefault.describe("true encrypts the connections to Kafka."),
  BATON_KAFKA_PUBLISH: offByDefault.describe(
    "true: servers run Conductor's KAFKA_PUBLISH tasks. false: your workers poll for them.",
  ),
  BATON_AMQP_URL: z
    .url({ protocol: /^amqps?$/, error: "must be an amqp or amqps URL" })
    .optional()
    .meta({
      description: "Broker of Conductor's event queues amqp_queue and amqp_exchange.",
      isSecret: true,
    }),
  BATON_NATS_URL: nameList
    .refine(
      (urls) => urls.every((url) => /^(nats|tls):\/\/./.test(url) && URL.canParse(url)),
      "must be nats or tls URLs, separated by commas",
    )
    .optional()
    .meta({
      description:
        "Servers of Conductor's event queues nats and jsm, separated by commas. The first URL has the user and password, or the token.",
      isSecret: true,
    }),
  BATON_NATS_GROUP: natsName
    .default("baton")
    .describe(
      "Queue group of handlers that name none. Installations with the same group share the messages.",
    ),
  BATON_NATS_STREAM_PREFIX: natsName
    .default("conductor_jsm_notify_")
    .describe("What the subjects of jsm begin with, as Conductor's listenerQueuePrefix."),
  BATON_CONDUCTOR_WORKFLOW_LISTENER: statusListener.meta({
    description:
      "URL or event queue, such as kafka:topic, that gets the status changes of Conductor's workflows.",
    isSecret: true,
  }),
  BATON_CONDUCTOR_WORKFLOW_EVENTS: namesAmong(
    "STARTED,RERAN,RETRIED,PAUSED,RESUMED,RESTARTED,COMPLETED,TERMINATED,FINALIZED",
  )
    .optional()
    .describe(
      "Events for that listener, separated by commas. Default: COMPLETED,TERMINATED for a URL, and all for an event queue.",
    ),
  BATON_CONDUCTOR_TASK_LISTENER: statusListener.meta({
    description: "URL or event queue that gets the status changes of Conductor's tasks.",
    isSecret: true,
  }),
  BATON_CONDUCTOR_TASK_STATUSES: namesAmong(
    "SCHEDULED,IN_PROGRESS,COMPLETED,COMPLETED_WITH_ERRORS,FAILED,FAILED_WITH_TERMINAL_ERROR,TIMED_OUT,CANCELED,SKIPPED",
  )
    .optional()
    .describe("Statuses for that listener, separated by commas. Default: SCHEDULED."),
  BATON_CONDUCTOR_LISTENER_HEADER: z
    .string()
    .regex(/^[\w-]+: *[ -~]+$/, "must be a header such as Authorization: Bearer abc")
    .optional()
    .meta({ description: "Header of the requests to these URLs, as name: value.", isSecret: true }),
  BATON_LOG_LEVEL: z
    .enum(["trace", "debug", "info", "warn", "error", "silent"])
    .default("info")
    .meta({
      description: "Lowest level that is logged: trace, debug, info, warn, error or silent.",
      otherKeys: ["log.level", "logging.level"],
      isReloadable: true,
    }),
} as const;

/** Settings as texts, by the names of their variables. */
export const Settings = z.object(SETTINGS);

/** Those of the whole installation: a server stores what it states, and adopts the others. */
export const SHARED_SETTINGS = [
  ...(["BATON_RETENTION_FINISHED_DAYS", "BATON_RETENTION_DEAD_DAYS", "BATON_AUDIT_DAYS"] as const),
  ...(["BATON_IDEMPOTENCY_MS", "BATON_ATTEMPT_TIMEOUT_MS", "BATON_CHANNEL_ADDRESSES"] as const),
  ...(["BATON_PAYLOAD_BYTES_MAX", "BATON_CONDUCTOR_PAYLOAD_BYTES_MAX"] as const),
  ...(["BATON_VALUE_BYTES_MAX", "BATON_VALUE_STORE"] as const),
  ...(["BATON_S3_ENDPOINT", "BATON_S3_REGION", "BATON_S3_ADDRESSING"] as const),
  ...(["BATON_CLUSTER_SERVER_LEASE_MS", "BATON_CLUSTER_WORKER_LEASE_MS"] as const),
  ...(["BATON_OUTBOX", "BATON_OUTBOX_ROLE"] as const),
] as const satisfies readonly (keyof typeof SETTINGS)[];

/** The checked value of every setting. */
export type Values = z.infer<typeof Settings>;

/** What is known of a setting besides its check. */
export interface SettingDoc {
  /** Of its variable. */
  readonly name: string;
  readonly description: string;
  readonly defaultText: string;
  readonly otherKeys: readonly string[];
  readonly isSecret: boolean;
  readonly isReloadable: boolean;
}

let docs: readonly SettingDoc[] | undefined;

/** All settings, in the order of their table. */
export function settingDocs(): readonly SettingDoc[] {
  return (docs ??= describeSettings());
}

function describeSettings(): readonly SettingDoc[] {
  const defaults: Readonly<Record<string, unknown>> = Settings.parse({});
  return Object.entries(SETTINGS).map(([name, schema]) => {
    const { description = "", otherKeys = [], isSecret, isReloadable } = schema.meta() ?? {};
    return {
      name,
      description: SHARED_SETTINGS.some((shared) => shared === name)
        ? `${description} Shared through the database.`
        : description,
      defaultText: textOf(defaults[name]),
      otherKeys,
      isSecret: isSecret === true,
      isReloadable: isReloadable === true,
    };
  });
}

/** The key of a setting in a file: its variable in small letters, without `BATON_`. */
export function keyOf(name: string): string {
  return name.replace(/^BATON_/, "").toLowerCase();
}

function textOf(value: unknown): string {
  return typeof value === "string" || typeof value === "number" || Array.isArray(value)
    ? String(value)
    : "";
}

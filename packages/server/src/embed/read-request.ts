/** From an application's options to the settings of its embedded server. */
import { z } from "zod";

import { AppError } from "../base/errors.ts";
import { VERSION } from "../base/version.ts";
import { nearestText, type Config } from "../config/config.ts";
import { loadConfig } from "../config/load-config.ts";
import { Settings } from "../config/settings.ts";
import type { ReplicaOptions } from "./replica.ts";
import { ENGINE_CONNECTIONS_DEFAULT, SERVERS_MAX_DEFAULT } from "./room.ts";

/** The server inherits the application's environment, where these variables configure the application. So they are cleared. */
const FOREIGN_VARIABLES = { DATABASE_URL: "", CONFIG_PATH: "", CONDUCTOR_PROFILE: "" };
const PEER_ADDRESS = /^(?!0\.0\.0\.0|\[::\])(?:([\w.-]+)|\[([\da-f:.]+)\])(?::(\d{1,5}))?$/i;

const Request = z.strictObject({
  databaseUrl: z.string().min(1, "is empty").optional(),
  asksPassword: z.boolean().default(false),
  dataDirectory: z.string().min(1, "is empty").optional(),
  serversMax: z.int().min(1).max(1_000).default(SERVERS_MAX_DEFAULT),
  peerAddress: z
    .string()
    .regex(PEER_ADDRESS, "expected the host or host:port at which other replicas reach this one")
    .optional(),
  settings: z.record(z.string(), z.string()).default({}),
  directory: z.string().optional(),
});

export interface Embedding extends Pick<ReplicaOptions, "serversMax" | "peerAddress"> {
  readonly config: Config;
  readonly asksPassword: boolean;
  readonly warnings: readonly string[];
  /** Equal for processes that can share a server. */
  readonly identity: unknown;
  readonly directory: string | undefined;
}

/** @throws AppError invalid_config */
export function readRequest(json: string, environment: NodeJS.ProcessEnv): Embedding {
  const { databaseUrl, dataDirectory, serversMax, peerAddress, settings, directory, asksPassword } =
    parse(json);
  const { config, given, warnings } = loadConfig({
    environment: {
      ...environment,
      ...FOREIGN_VARIABLES,
      ...settings,
      ...(databaseUrl !== undefined && { DATABASE_URL: databaseUrl }),
      ...(dataDirectory !== undefined && { BATON_DATA_DIRECTORY: dataDirectory }),
    },
  });
  const isProduction = environment["NODE_ENV"] === "production" || config.profile === "production";
  if (isProduction && (config.databaseUrl ?? config.dataDirectory) === undefined) {
    throw invalid(
      "databaseUrl is missing, so jobs would be stored on a disk that a deployment may replace. " +
        "In production, set it, or set dataDirectory to a persistent directory.",
    );
  }
  const [, name, ipv6, port = 0] = PEER_ADDRESS.exec(peerAddress ?? "") ?? [];
  const host = name ?? ipv6;
  // With a password function, each process can have another token in its URL. It is left out, so that they still share one server.
  const values = Array.from(given, ([setting, { value }]) =>
    asksPassword && setting === "DATABASE_URL"
      ? ["asksPassword", value.replace(/(\/\/[^:/@]*):[^/]*@/, "$1@")]
      : [setting, value],
  );
  // Variables such as PGHOST and PGUSER complete the URL. They can name another database or role, so they are part of the identity.
  const ofDriver = Object.entries(config.databaseUrl === undefined ? {} : environment)
    .filter(([key, value]) => value && /^PG(?!APPNAME$|PASSWORD$)[A-Z]+$/.test(key))
    .toSorted(([a], [b]) => a.localeCompare(b));
  return {
    config: {
      ...config,
      ...(!given.has("BATON_LOG_LEVEL") && { logLevel: "warn" }),
      ...(!given.has("BATON_DATABASE_CONNECTIONS") && {
        databaseConnections: ENGINE_CONNECTIONS_DEFAULT,
      }),
      metricsPort: config.metricsPort ?? "off",
      tls: undefined,
      // The application is the proxy when it mounts the dashboard.
      trustedProxies: ["127.0.0.1"],
    },
    asksPassword: asksPassword && config.databaseUrl !== undefined,
    warnings,
    serversMax,
    peerAddress: host === undefined ? undefined : { host, port: Number(port) },
    identity: [VERSION, process.cwd(), values, serversMax, peerAddress, ...ofDriver],
    directory,
  };
}

function parse(json: string): z.infer<typeof Request> {
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch {
    // The parser's message can quote a password.
    throw invalid("Standard input must be a JSON object.");
  }
  const { data, error } = Request.safeParse(value);
  if (error !== undefined)
    throw invalid(error.issues.map((one) => `${one.path.join(".")}: ${one.message}`).join(". "));
  const known = Object.keys(Settings.shape);
  const unknown = Object.keys(data.settings).find((name) => !known.includes(name));
  if (unknown === undefined) return data;
  throw invalid(`settings.${unknown}: unknown setting (${nearestText(unknown, known)})`);
}

function invalid(problem: string): AppError {
  return new AppError("invalid_config", `Cannot embed Baton. ${problem}`);
}

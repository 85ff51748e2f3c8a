/** Finds settings with which a server is not what its operator expects: durable, part of a cluster, or encrypted. */
import { AppError } from "../base/errors.ts";
import type { Finding } from "../base/finding.ts";
import { isLoopback, type Config } from "./config.ts";

type JoinConfig = Pick<Config, "profile" | "databaseUrl" | "compatibility">;
type AddressConfig = Pick<
  Config,
  "host" | "tls" | "trustedProxies" | "publicUrl" | "allowsUnencrypted"
>;

/**
 * Servers join through their database. Without `DATABASE_URL`, each one would keep jobs of its own, and fire every schedule once more.
 *
 * @throws AppError invalid_config
 */
export function refuseLoneServer({ profile, databaseUrl, compatibility }: JoinConfig): void {
  const { join } = compatibility;
  if (profile !== "production" || databaseUrl !== undefined || join?.hasAddress !== true) return;
  throw new AppError(
    "invalid_config",
    `Production does not start alone, and ${join.from} tells this server to join a cluster. Servers join through their database: ` +
      "give all of them the same DATABASE_URL. To run a single server with the jobs in its own database, set CONDUCTOR_CLUSTER_BOOTSTRAP=true and BATON_DATA_DIRECTORY.",
  );
}

/** The warning for a server that starts alone although a setting speaks of a cluster. It is true only once nothing has refused the start. */
export function loneServerWarning({
  databaseUrl,
  compatibility: { joinSetting },
}: JoinConfig): string | undefined {
  if (databaseUrl !== undefined || joinSetting === undefined) return undefined;
  return (
    `Despite ${joinSetting}, this server joins no cluster: it has a database and jobs of its own. ` +
    "To form a cluster, give all servers the same DATABASE_URL."
  );
}

/**
 * The default data directory is in the working directory, which a deployment replaces with all its jobs. A temporary database is lost sooner.
 * Staging counts as deployed once it accepts other machines. On loopback it is the quick start of a clone, which names no directory.
 *
 * @param nodeEnv the variable `NODE_ENV`, which the image sets to production in every profile
 * @throws AppError invalid_config
 */
export function refuseUnnamedDatabase(
  {
    profile,
    databaseUrl,
    dataDirectory,
    host,
    compatibility,
  }: JoinConfig & Pick<Config, "dataDirectory" | "host">,
  nodeEnv: string | undefined,
): void {
  const isProduction = profile === "production" || nodeEnv === "production";
  if (!isProduction && (profile !== "staging" || isLoopback(host))) return;
  const subject = isProduction ? "Production" : "Staging";
  const cause = isProduction
    ? `${profile === "production" ? "The profile" : "NODE_ENV"} is production`
    : `The server listens on ${host}`;
  if (compatibility.isTemporary === true) {
    throw new AppError(
      "invalid_config",
      `${subject} does not start with a temporary database. ${cause} and storage.backend is memory, so all jobs would be lost ` +
        "when the server stops. Remove storage.backend or STORAGE_BACKEND, and set DATABASE_URL or BATON_DATA_DIRECTORY.",
    );
  }
  if ((databaseUrl ?? dataDirectory) !== undefined) return;
  throw new AppError(
    "invalid_config",
    `${subject} does not start without a database. ${cause} and DATABASE_URL is missing, so jobs would be stored ` +
      "on a disk that a deployment may replace. Set DATABASE_URL, or set BATON_DATA_DIRECTORY to a persistent directory. " +
      "If this server has run without both, its data is in .baton, or below /var/lib/baton.",
  );
}

/** @param serverCount running servers of the database, with this one */
export function checkCluster(
  { profile, databaseUrl, compatibility: { join } }: JoinConfig,
  serverCount: number,
): readonly Finding[] {
  if (join === undefined || serverCount > 1) return [];
  // With a shared database, the other servers of a development cluster are often just not started.
  if (databaseUrl !== undefined && profile !== "production") return [];
  return [
    {
      severity: "warning",
      check: "cluster",
      message: `This server is the only running server of its database, although ${join.from} tells it to join a cluster.`,
      remedy:
        "Give all servers the same DATABASE_URL, and check that the others run. For a single server, set CONDUCTOR_CLUSTER_BOOTSTRAP=true.",
    },
  ];
}

/** @throws AppError invalid_config: production would receive API keys without TLS */
export function refusePlainAddress(config: AddressConfig & Pick<Config, "profile">): void {
  const [finding] = config.profile === "production" ? checkTls(config) : [];
  if (finding === undefined) return;
  throw new AppError(
    "invalid_config",
    `Production does not start without TLS. ${finding.message} ${finding.remedy}`,
  );
}

/** A trusted proxy, or a public URL with https, shows that something in front of the server terminates TLS. */
export function checkTls({
  host,
  tls,
  trustedProxies,
  publicUrl,
  allowsUnencrypted,
}: AddressConfig): readonly Finding[] {
  const hasProxy = trustedProxies !== undefined || /^https:/i.test(publicUrl ?? "");
  if (tls !== undefined || hasProxy || allowsUnencrypted || isLoopback(host)) return [];
  return [
    {
      severity: "warning",
      check: "tls",
      message: `This server listens on ${host} without TLS, so API keys, inputs and results cross the network unencrypted.`,
      remedy:
        "Set BATON_TLS_CERT_FILE and BATON_TLS_KEY_FILE. If a proxy terminates TLS, name it in BATON_TRUSTED_PROXIES, or set BATON_PUBLIC_URL to its https address. " +
        "If a service mesh or a private network protects the connections, set BATON_ALLOW_UNENCRYPTED=true.",
    },
  ];
}

/**
 * Decides whether `baton server` listens on the variable PORT. A platform sets it for the server. But an application that shares the
 * server's environment reads it too, and would find Baton's API on its port.
 */
import { requireFreePorts } from "../../api/ports.ts";
import { isLoopback, type Config } from "../../config/config.ts";
import { usageError } from "../../base/shell/cli-error.ts";

export interface PortFacts {
  /** The variable PORT. */
  readonly text: string | undefined;
  /** By `--platform-port` or `--no-platform-port`. */
  readonly isWanted: boolean | undefined;
  readonly isFromEnvFile: boolean;
  /** The HTTP port or the gRPC port is set. */
  readonly hasOwnPort: boolean;
}

const ADVICE =
  "Add --platform-port if PORT is meant for Baton, or --no-platform-port if it belongs to another program.";

/**
 * Adds PORT to the server's ports. It replaces the default ports if another program has them.
 *
 * @throws CliError invalid_usage if PORT was asked for and cannot be used
 */
export async function withPlatformPort(
  config: Config,
  { text = "", isWanted, isFromEnvFile, hasOwnPort }: PortFacts,
  warn: (message: string) => void,
  areFree: (ports: Config) => Promise<boolean> = canListen,
): Promise<Config> {
  if (!(isWanted ?? (text !== "" && !hasOwnPort))) return config;
  const ignore = (reason: string): Config => {
    if (isWanted) throw usageError(`Cannot use --platform-port, because ${reason}.`);
    warn(`PORT is ignored, because ${reason}. ${ADVICE}`);
    return config;
  };
  // Without its default ports, the server could not start at all.
  const needsPort = !hasOwnPort && !(await areFree(config));
  if (!isWanted && isFromEnvFile) return ignore("it comes from a .env file");
  if (!isWanted && !needsPort && isLoopback(config.host))
    return ignore("the server listens on loopback, which no platform can reach");
  const port = /^\d+$/.test(text.trim()) ? Number(text) : 0;
  const only = { ...config, httpPort: port, grpcPort: port };
  if (port === 0 || !(await areFree(only)))
    return ignore(`PORT=${JSON.stringify(text)} is no free port`);
  if (!isWanted) warn(`The server listens on PORT, which is ${port}. ${ADVICE}`);
  return needsPort ? only : { ...config, platformPort: port };
}

function canListen(ports: Config): Promise<boolean> {
  return requireFreePorts(ports).then(
    () => true,
    () => false,
  );
}

/** What a server needs before it listens or connects. */
import type { Logger } from "pino";

import { socketFolder } from "../api/grpc/workers/private-door.ts";
import { requireFreePorts } from "../api/ports.ts";
import { ServerTls } from "../api/server-tls.ts";
import { AppError } from "../base/errors.ts";
import {
  checkTls,
  loneServerWarning,
  refuseLoneServer,
  refusePlainAddress,
  refuseUnnamedDatabase,
} from "../config/check-setup.ts";
import type { TlsFiles } from "../config/config.ts";
import type { Profile } from "../config/settings.ts";
import { refuseUnencryptedCredentials } from "../config/unencrypted.ts";
import { startTracing, type Tracing } from "../telemetry/tracing.ts";
import type { Startup } from "./startup.ts";

export interface Prepared {
  readonly tracing: Tracing | undefined;
  readonly tls: ServerTls | undefined;
}

/** Checks the set-up and the ports, starts tracing, and reads the certificates. @throws AppError address_in_use, invalid_config */
export async function prepareProcess({
  config,
  logger,
  shutdown,
  sockets,
}: Startup): Promise<Prepared> {
  refuseUnencryptedCredentials(config);
  // An embedded server has no address, and the variables of its application are not meant for it.
  if (sockets === undefined) {
    refuseLoneServer(config);
    refusePlainAddress(config);
    refuseUnnamedDatabase(config, process.env["NODE_ENV"]);
    await requireFreePorts(config);
    const warning = loneServerWarning(config);
    if (warning !== undefined) logger.warn(warning);
    for (const { check, message, remedy } of checkTls(config))
      logger.warn({ check }, `${message} ${remedy}`);
  }
  // Not fatal: an installation without such steps needs no folder.
  if (config.hasSystemWorker)
    await socketFolder().catch((err: unknown) =>
      logger.error({ err }, "the system worker cannot start"),
    );
  const tracing = await startTracing({
    environment: process.env,
    service: "baton-server",
    onWarning: (message) => logger.warn(message),
  });
  if (tracing !== undefined) shutdown.add("the traces", () => tracing.stop());
  const tls = config.tls && (await openTls(config.tls, config.profile, logger));
  if (tls !== undefined) shutdown.add("the watch over certificates", async () => tls.close());
  return { tracing, tls };
}

/** @throws AppError invalid_config: wrong files, or certificates that production must not use */
async function openTls(files: TlsFiles, profile: Profile, logger: Logger): Promise<ServerTls> {
  const tls = await ServerTls.open(files, logger);
  if (profile !== "production" || !tls.isGenerated) return tls;
  tls.close();
  throw new AppError(
    "invalid_config",
    `Production does not start with generated certificates, and ${files.certFile} comes from \`baton certs init\`. ` +
      "Use one that your own or a public CA has signed.",
  );
}

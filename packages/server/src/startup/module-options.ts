/** The options of the modules, from the settings. */
import path from "node:path";

import type { AccessOptions } from "../access/module.ts";
import { hashText } from "../base/hash-text.ts";
import { VERSION } from "../base/version.ts";
import { checkCluster, checkTls } from "../config/check-setup.ts";
import type { Config } from "../config/config.ts";
import { readPolicyFile } from "../config/policy-file.ts";
import { shareSeat } from "../db/server-pools.ts";
import type { EngineOptions } from "../engine/core.ts";
import type { HomeOptions } from "../homes/dispatch/homes.ts";
import { createHeartbeat } from "../notifications/channels/heartbeat.ts";
import type { NotificationOptions } from "../notifications/module.ts";
import { moduleOptionsOf } from "../plugins/module-options.ts";
import type { Plugins } from "../plugins/start-plugins.ts";
import type { ScheduleOptions } from "../schedules/module.ts";
import type { SharedSettings } from "../settings/dispatch/shared-settings.ts";
import type { ValueOptions } from "../values/module.ts";
import type { WorkflowOptions } from "../workflows/module.ts";
import type { Prepared } from "./prepare-process.ts";
import type { ServerDatabase } from "./start-database.ts";
import type { Startup } from "./startup.ts";

export interface ModuleOptions
  extends
    EngineOptions,
    AccessOptions,
    NotificationOptions,
    ScheduleOptions,
    ValueOptions,
    Pick<HomeOptions, "firstDb">,
    Pick<WorkflowOptions, "publicUrl"> {
  readonly settings: Pick<SharedSettings, "retention" | "refreshOnce">;
  /** For what Conductor's executions publish. @default nothing */
  readonly config?: Config | undefined;
}

/** What can change while the server runs. */
export interface LiveSettings extends Pick<Config, "callLimit"> {
  readonly fileRoles: Awaited<ReturnType<typeof readPolicyFile>>;
}

/** @throws AppError invalid_config */
export async function readRoles(file: string | undefined): Promise<LiveSettings["fileRoles"]> {
  return file === undefined ? [] : readPolicyFile(file);
}

export async function moduleOptions(
  { config, logger, tracing, sockets, seat }: Startup & Prepared,
  { pools, replica, budget, settings, secretKeys, firstDb }: ServerDatabase,
  plugins: Plugins,
  live: () => LiveSettings,
): Promise<ModuleOptions> {
  return {
    ...config,
    usualAttemptTimeoutMs: () => settings.config.attemptTimeoutMs,
    usualRetries: config.compatibility?.retries,
    idempotencyMs: () => settings.config.idempotencyMs,
    valueBucket: config.valueBucket && {
      ...config.valueBucket,
      isStated: "BATON_VALUE_STORE" in config.stated,
      address: hashText(databaseAddressOf(config)),
    },
    settings,
    name: config.serverName,
    access: config.access && {
      ...config.access,
      verifyToken:
        config.access.tokens &&
        (await import("../access/dispatch/verify-token.ts")).tokenVerifier(config.access.tokens),
      provider:
        config.access.singleSignOn &&
        new (await import("../access/dispatch/single-sign-on.ts")).SingleSignOn(
          config.access.singleSignOn,
          config.access.claims,
        ),
      fileRoles: () => live().fileRoles,
    },
    version: VERSION,
    ...pools,
    firstDb,
    replica,
    listening: seat && (await shareSeat(seat, pools.db, budget)),
    failsAtReset: sockets !== undefined,
    connectionCount: () => budget.count,
    checkSetup: (serverCount) =>
      sockets === undefined ? [...checkCluster(config, serverCount), ...checkTls(config)] : [],
    logger,
    servesHttp: sockets === undefined,
    ...moduleOptionsOf(plugins.all),
    heartbeat:
      config.heartbeatUrl === undefined
        ? undefined
        : createHeartbeat(config.heartbeatUrl, config.channelAddresses ?? "private"),
    secretKeys,
    spans: tracing?.spans,
    config,
  };
}

/** Where this server finds PostgreSQL. Credentials and options are left out, because they change while the database stays. */
function databaseAddressOf({ databaseUrl, dataDirectory = ".baton" }: Startup["config"]): string {
  if (databaseUrl === undefined) return path.resolve(dataDirectory);
  // Not parsed as a URL, which cannot have several hosts.
  const [location = "", query] = databaseUrl.split("?");
  const options = new URLSearchParams(query);
  return [
    location.replace(/^[^/]*\/\/(?:.*@)?/, ""),
    options.get("host"),
    options.get("port"),
  ].join(" ");
}

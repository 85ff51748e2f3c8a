import { Command } from "commander";

import { loadedConfigOf, withSettingOptions, type SettingFlags } from "../input/setting-options.ts";
import { createLogger } from "../run/log.ts";
import { runServer } from "../run/run-server.ts";

/** `baton server` */
export function createCommand(): Command {
  return withSettingOptions(
    new Command("server")
      .description("Runs a server until Ctrl-C: PostgreSQL, the engine, HTTP and gRPC.")
      .option("--platform-port", "also listen on the port in the variable PORT")
      .option("--no-platform-port", "leave the port in the variable PORT to another program"),
  ).action(async (flags: SettingFlags & { readonly platformPort?: boolean }) => {
    process.exitCode = await runServer(
      () => loadedConfigOf(flags),
      createLogger,
      flags.platformPort,
    );
  });
}

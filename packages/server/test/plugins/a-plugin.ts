/** Plugins in tests that start an engine without the rest of a server. */
import type { Plugin } from "@baton/sdk";
import { pino } from "pino";

import { channelPlugin } from "../../src/notifications/channels/channel-plugin.ts";
import type { ChannelAddresses } from "../../src/notifications/domain/channel-addresses.ts";
import type { Send } from "../../src/notifications/domain/notification.ts";
import type { Database } from "../../src/db/db.ts";
import { moduleOptionsOf } from "../../src/plugins/module-options.ts";
import { startPluginLoops } from "../../src/plugins/plugin-loops.ts";
import { startPlugins } from "../../src/plugins/start-plugins.ts";
import { anEngine } from "../an-engine.ts";

/** Sends through the built-in channels. */
export function aSend(addresses: ChannelAddresses): Send {
  const started = startPlugins(
    [channelPlugin(addresses, () => true)],
    [],
    pino({ level: "silent" }),
  );
  return async (...sending) => moduleOptionsOf((await started).all).send(...sending);
}

/** An earlier engine of the test, whose database a second one shares. */
export interface Beside {
  readonly db: Database;
  readonly cleanup: Cleanup;
}

type Cleanup = Parameters<typeof anEngine>[1];

/** An engine with plugins and their loops. `log` has the lines of the plugins. */
export async function anEngineWith(
  db: Database,
  cleanup: Cleanup,
  ...definitions: readonly Plugin[]
) {
  const log: string[] = [];
  const logger = pino({}, { write: (line) => void log.push(line) });
  const plugins = await startPlugins(
    [channelPlugin("local", () => true), ...definitions],
    [],
    logger,
  );
  const stops: (() => Promise<void>)[] = [];
  const stop = async () => {
    for (const one of stops.splice(0).reverse()) await one();
  };
  cleanup.after(stop);
  const options = { ...moduleOptionsOf(plugins.all), name: `server-${crypto.randomUUID()}` };
  const engine = await anEngine(db, { after: (one) => stops.push(one) }, options);
  const { entrance, counting } = engine;
  stops.push(await startPluginLoops(plugins.all, { db, entrance, loops: counting.loops }));
  return { ...engine, db, cleanup, log, stop };
}

/** How much of a database's connection limit the embedded servers take together. The rest is the application's. */
import { CONNECTIONS_MIN, connectionsWanted } from "../db/connection-budget.ts";

/** Three replicas, and one more during a deployment. */
export const SERVERS_MAX_DEFAULT = 4;
export const ENGINE_CONNECTIONS_DEFAULT = 4;
/** Connections that stay free: an application pool of three in each of four replicas, and three for starting replicas and migrations. */
const SPARED_COUNT = 15;

export interface Room {
  readonly serverCount: number;
  /** Of each server. */
  readonly connectionsMax: number;
}

/** Takes at most half of the limit, but allows at least one server. A setting that the user has raised above its default is obeyed. */
export function roomWithin(limit: number, serversMax: number, engineMax: number): Room {
  const wantedCount = connectionsWanted(engineMax);
  if (serversMax > SERVERS_MAX_DEFAULT || engineMax > ENGINE_CONNECTIONS_DEFAULT)
    return { serverCount: serversMax, connectionsMax: wantedCount };
  const total = Math.max(CONNECTIONS_MIN, Math.min(limit / 2, limit - SPARED_COUNT));
  // Two small servers are better than a large one: workers can move to the other at once.
  const fitting = Math.max(total / wantedCount, Math.min(2, total / CONNECTIONS_MIN));
  const serverCount = Math.min(serversMax, Math.floor(fitting));
  return { serverCount, connectionsMax: Math.min(wantedCount, Math.floor(total / serverCount)) };
}

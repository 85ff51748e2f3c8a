/**
 * Lets heavy work wait for the connections that the operating system has queued.
 *
 * Node accepts one connection of a port in each iteration of the event loop. If each iteration also parses a bulk, only a few
 * connections get in per second. Workers then give up and connect again faster than the queue moves, and lose their leases in it.
 */
import { subscribe } from "node:diagnostics_channel";

/**
 * The length of a listener's queue. Connections that never stop coming must not hold up the heavy work for good. A limit in time would
 * be used up by the previous bulk, exactly when the server is slow.
 */
const ITERATIONS_MAX = 512;

/** Whether a connection was accepted since the last check. More may then be queued. */
let hasAccepted = false;
subscribe("net.server.socket", () => (hasAccepted = true));

/** Like `setImmediate`, but waits for an iteration of the event loop that accepts no connection. */
export function afterPendingConnections(callback: () => void): void {
  let iterationCount = 0;
  const look = (): void => {
    const isQuiet = !hasAccepted;
    hasAccepted = false;
    iterationCount += 1;
    if (isQuiet || iterationCount > ITERATIONS_MAX) callback();
    else setImmediate(look);
  };
  setImmediate(look);
}

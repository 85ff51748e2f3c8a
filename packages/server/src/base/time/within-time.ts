/** A time limit for synchronous work whose length users decide, such as regular expressions. */
import { createContext, Script } from "node:vm";

const limited = createContext({});
const callWork = new Script("work()");

/**
 * Runs `work`, and interrupts it after `timeoutMs` without throwing: callers notice by what it has left undone. Below 1 ms it does not
 * start. The limit costs 0.1 ms.
 */
export function withinTime(timeoutMs: number, work: () => unknown): void {
  if (timeoutMs < 1) return;
  limited["work"] = work;
  try {
    callWork.runInContext(limited, { timeout: Math.floor(timeoutMs) });
  } catch (error) {
    if (Reflect.get(Object(error), "code") !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error;
  } finally {
    limited["work"] = undefined;
  }
}

// @ts-check
/**
 * Stops with npm. npm that is killed with -9 tells nobody, and npm that gets SIGTERM passes it only to the shell in between,
 * which dies of it alone.
 */
import { processExists, processFacts, processFile, raise } from "./platform.mjs";

const LOOK_MS = 500;

/**
 * From now on, this process gets SIGTERM when the npm that started it is gone. Without npm nothing is watched: a start
 * by `node scripts/launch.mjs … &` outlives its shell.
 */
export function stopWithNpm() {
  if (process.env["npm_lifecycle_event"] === undefined) return;
  // Some shells replace themselves by their last command, then the parent is npm itself.
  const hasShellBetween = !/^(npm|node)/.test(processFile(process.ppid, "comm"));
  const ancestors = () =>
    `${process.ppid} ${processExists(process.ppid)} ${hasShellBetween ? processFacts(process.ppid).parent : ""}`;
  const before = ancestors();
  const timer = setInterval(() => {
    if (ancestors() === before) return;
    clearInterval(timer);
    raise("SIGTERM");
  }, LOOK_MS);
  timer.unref();
}

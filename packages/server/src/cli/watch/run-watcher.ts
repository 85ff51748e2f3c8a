import { EXIT, type ExitCode } from "../exit-codes.ts";
import { note } from "../output/output.ts";
import { openLifetime } from "../run/lifetime.ts";
import { ReloadingWorker } from "./reloading-worker.ts";

/** `baton worker --watch`: runs this process's own command in child processes, until it is told to stop. */
export async function runWatcher(taskFiles: readonly string[]): Promise<ExitCode> {
  const [, program = "", ...words] = process.argv;
  const worker = new ReloadingWorker({
    program,
    arguments: words,
    environment: process.env,
    taskFiles,
    onNote: note,
  });
  const lifetime = openLifetime(() => {
    worker.kill();
    process.exit(EXIT.interrupted);
  });
  const how = await Promise.race([worker.failed, lifetime.stopRequested.then(() => undefined)]);
  if (how !== undefined) note(`The worker ended ${how}`);
  // Each process applies the drain timeout itself.
  await worker.stop(Infinity);
  lifetime.release();
  return how === undefined ? EXIT.ok : EXIT.failed;
}

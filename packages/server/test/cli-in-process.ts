/** A client command of `baton` in the test's own process, which saves the second that a new process takes to load it. */
import { Readable, Writable } from "node:stream";

import { run } from "../src/cli/run.ts";
import type { CliOptions, CliResult } from "./cli.ts";

/** These serve, handle signals, load users' code, or end their process. */
const NEEDS_A_PROCESS =
  /^(dev|server|worker|cluster|torture|test-server|plugins|completion|outbox|workflows check)\b/;

/** The first command of each group still gets a process, which shows that it loads and ends by itself. */
const spawnedGroups = new Set<string | undefined>();
let isBusy = false;

export function canRunInProcess(args: readonly string[], { env = {} }: CliOptions): boolean {
  // Node itself reads others, such as TZ.
  if (Object.keys(env).some((name) => !name.startsWith("BATON_"))) return false;
  const wasSpawned = spawnedGroups.has(args[0]);
  spawnedGroups.add(args[0]);
  return wasSpawned && !isBusy && !NEEDS_A_PROCESS.test(args.join(" "));
}

/** Lends the command this process's streams, environment, directory and exit code, so only one can run at a time. */
export async function runInProcess(
  args: readonly string[],
  { env = {}, cwd = process.cwd(), input = "" }: CliOptions,
): Promise<CliResult> {
  const [stdout, stderr] = [new Output(), new Output()];
  const stdin = Readable.from([Buffer.from(input)], { objectMode: false });
  using lent = new DisposableStack();
  isBusy = true;
  lent.defer(() => (isBusy = false));
  for (const [name, value] of Object.entries({ stdin, stdout, stderr, env: { ...env } })) {
    const own = Object.getOwnPropertyDescriptor(process, name) ?? {};
    Object.defineProperty(process, name, { value, configurable: true });
    lent.defer(() => Object.defineProperty(process, name, own));
  }
  lent.adopt(process.cwd(), (directory) => process.chdir(directory));
  process.chdir(cwd);
  lent.adopt(process.exitCode, (exitCode) => void (process.exitCode = exitCode));
  process.exitCode = 0;

  await run(args);

  return { exitCode: process.exitCode, stdout: stdout.text, stderr: stderr.text };
}

class Output extends Writable {
  text = "";

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.text += chunk.toString();
    done();
  }
}

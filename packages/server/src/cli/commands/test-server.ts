import { fork } from "node:child_process";
import { once } from "node:events";
import path from "node:path";
import { createInterface } from "node:readline";

import { Command } from "commander";

import { outputTo, relayOutput } from "../../base/host/detached-output.ts";
import { EXIT } from "../exit-codes.ts";
import { writeJsonLine } from "../output/output.ts";
import { compileCacheDirectory } from "../run/compile-cache.ts";

/** `baton test-server`: the server of `@baton/server/testing`, controlled through standard input and output. */
export function createCommand(): Command {
  return new Command("test-server")
    .summary("Runs a temporary server for tests in other languages.")
    .description(
      "Runs a temporary server for tests in other languages, and prints its url and address as a line of JSON. " +
        "A line of input with a number skips that many milliseconds, and is confirmed by a line of JSON. " +
        "Any other line, or the end of the input, stops the server and removes its data.",
    )
    .action(serve);
}

async function serve(): Promise<void> {
  const program = `../run/throw-away-server${path.extname(import.meta.filename)}`;
  // In a session of its own, so that it can clean up after this process is killed.
  const server = fork(path.join(import.meta.dirname, program), {
    detached: true,
    env: { NODE_COMPILE_CACHE: compileCacheDirectory(), ...process.env },
    stdio: ["ignore", "ignore", outputTo(2), "ipc"],
  });
  relayOutput(server.stderr, process.stderr);
  const exit = once(server, "exit");
  const answer = () =>
    Promise.race([
      new Promise<Readonly<Record<string, number>>>((resolve) => {
        server.once("message", resolve);
      }),
      exit.then(() => undefined),
    ]);
  const ports = await answer();
  if (ports !== undefined) {
    const { httpPort, grpcPort } = ports;
    await writeJsonLine({ url: `http://127.0.0.1:${httpPort}`, address: `127.0.0.1:${grpcPort}` });
    for await (const line of createInterface({ input: process.stdin })) {
      if (!/^\d{1,15}$/.test(line) || !server.connected) break;
      server.send({ ms: Number(line), awaitsAllJobs: true });
      const skipped = await answer();
      if (skipped === undefined) break;
      await writeJsonLine(skipped);
    }
    process.stdin.destroy();
  }
  if (server.connected) server.disconnect();
  await exit;
  process.exitCode = server.exitCode ?? EXIT.failed;
}

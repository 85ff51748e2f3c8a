import { setTimeout as sleep } from "node:timers/promises";

import type { Client } from "@baton/sdk";
import type { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { parseInteger } from "../../input/option-values.ts";
import { logLineText } from "../../output/log-line-text.ts";
import { endWithReader, note, writeLine, writeViewLine } from "../../output/output.ts";

type Flags = ClientFlags & { readonly follow?: true; readonly attempt?: number };

const ATTEMPT_MAX = 100_000;
const PAUSE_MS_MIN = 500;
/** The pause after a read is this multiple of its duration, so that following a long log stays cheap. */
const PAUSE_FACTOR = 5;

/** `baton logs` */
export function createCommand(): Command {
  return clientCommand("logs", "Prints the log of a job, oldest line first.")
    .argument("<job>", "id of the job")
    .option("-f, --follow", "continue until the job has ended")
    .option("--attempt <n>", "only this attempt", parseInteger(1, ATTEMPT_MAX))
    .action(async (id: string, flags: Flags) => {
      endWithReader();
      await useClient(flags, async (client) => {
        const count = await (flags.follow
          ? follow(client, id, flags)
          : printNew(client, id, flags, 0));
        if (count === 0 && !flags.json) note("No log lines.");
      });
    });
}

/** Lines of a job are only ever added, so the ones after those that were printed are new. */
async function follow(client: Client, id: string, flags: Flags): Promise<number> {
  let printedCount = 0;
  for (;;) {
    // Asked before the lines are read: lines of an ended job are complete.
    const { state } = await client.getJob(id);
    const startedAtMs = performance.now();
    printedCount += await printNew(client, id, flags, printedCount);
    if (state === "succeeded" || state === "dead" || state === "cancelled") return printedCount;
    await sleep(Math.max(PAUSE_MS_MIN, PAUSE_FACTOR * (performance.now() - startedAtMs)));
  }
}

/** Prints all lines but the first `skipCount`. @returns how many it has printed */
async function printNew(
  client: Client,
  id: string,
  flags: Flags,
  skipCount: number,
): Promise<number> {
  let seenCount = 0;
  for await (const line of client.logs(id, { attempt: flags.attempt })) {
    seenCount += 1;
    if (seenCount <= skipCount) continue;
    await (flags.json ? writeViewLine(line) : writeLine(logLineText(line)));
  }
  return Math.max(0, seenCount - skipCount);
}

import type { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../../client.ts";
import { readText, STDIN } from "../../input/input.ts";
import { hintText } from "../../output/hint-text.ts";
import { parseJsonText } from "../../output/json-text.ts";
import { note, writeJson, writeLine } from "../../output/output.ts";
import { printable } from "../../output/terminal.ts";
import { parseDuration } from "../../input/option-values.ts";

/** `baton emit` */
export function createCommand(): Command {
  return clientCommand("emit", "Emits an app event, and prints its id.")
    .argument("<name>", "name of the event")
    .argument("[payload]", 'JSON; "-" reads it from standard input (default: null)')
    .option("--id <id>", "deduplication id: a repeat is ignored, and another payload is refused")
    .option("--tag <tag>", "a tag for its jobs and runs; repeatable", (tag, tags?: string[]) => [
      ...(tags ?? []),
      tag,
    ])
    .option("--retention <duration>", "delete the event this long after its emit", parseDuration)
    .action(
      async (
        name: string,
        text: string | undefined,
        flags: ClientFlags & {
          readonly id?: string;
          readonly tag?: string[];
          readonly retention?: number;
        },
      ) => {
        const json = text === STDIN ? await readText(STDIN, "the payload") : (text ?? "null");
        const payload = parseJsonText(json, "the payload");
        const emitted = await useClient(flags, (client) =>
          client.emit(name, payload, {
            id: flags.id,
            tags: flags.tag,
            retentionMs: flags.retention,
          }),
        );
        if (flags.json) return writeJson(emitted);
        const { id, isDuplicate, subscriberCount, quarantinedCount } = emitted;
        if (isDuplicate) note("The event was emitted before, so this call has had no effect.");
        note(
          subscriberCount === 0
            ? `Nothing took it. See: ${hintText({ name: "app-events subscriptions" }, flags)}`
            : `Subscribers: ${subscriberCount}.`,
        );
        if (quarantinedCount > 0)
          note(
            `Quarantined: ${quarantinedCount}. See: ${hintText({ name: "app-events get", operands: [name, id] }, flags)}`,
          );
        await writeLine(printable(id));
      },
    );
}

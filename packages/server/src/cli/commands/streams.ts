import { BatonError, type Client, type StreamEvent } from "@baton/sdk";
import { Command } from "commander";

import { clientCommand, useClient, type ClientFlags } from "../client.ts";
import { EXIT } from "../exit-codes.ts";
import { parseInteger } from "../input/option-values.ts";
import { countText } from "../../base/count-text.ts";
import { endWithReader, note, writeJsonLine, writeLine, writeView } from "../output/output.ts";
import { StreamPrinter } from "../output/stream-printer.ts";
import { tableText, type Column } from "../output/table.ts";
import { warn } from "../output/warnings.ts";
import { CliError } from "../../base/shell/cli-error.ts";

type Owner = { readonly runId: string } | { readonly jobId: string };
type Listed = Awaited<ReturnType<Client["streams"]["list"]>>[number];
type Events = AsyncIterable<StreamEvent>;

const COLUMNS: readonly Column<Listed>[] = [
  { head: "NAME", cell: ({ name }) => name },
  { head: "POSITION", cell: ({ position }) => String(position), align: "right" },
  { head: "BYTES", cell: ({ bytes }) => String(bytes), align: "right" },
];

/** `baton streams` */
export function createCommand(): Command {
  return new Command("streams")
    .description("Lists and reads the streams of a run or job.")
    .addCommand(listCommand())
    .addCommand(readCommand());
}

function listCommand(): Command {
  return clientCommand("list", "Lists the streams of a run or job.")
    .argument("<job|run>", "id of the run or job")
    .action(async (id: string, flags: ClientFlags) => {
      const items = await useClient(flags, async (client) =>
        client.streams.list(await ownerOf(client, id)),
      );
      if (flags.json) return writeView({ items });
      if (items.length === 0) return note("No streams.");
      await writeLine(tableText(COLUMNS, items));
    });
}

interface ReadFlags extends ClientFlags {
  readonly after?: number;
  readonly follow: boolean;
}

function readCommand(): Command {
  return clientCommand(
    "read",
    "Follows a stream until its run or job ends. In a pipe, it fails if a retry voids text that it has printed.",
  )
    .argument("<job|run>", "id of the run or job")
    .argument("<stream>", "name of the stream")
    .option(
      "--after <position>",
      "start after this position",
      parseInteger(0, Number.MAX_SAFE_INTEGER),
    )
    .option("--no-follow", "print only what is stored now")
    .action((id: string, name: string, flags: ReadFlags) =>
      useClient({ ...flags, needsValues: true }, async (client) => {
        endWithReader();
        const { after = 0 } = flags;
        const owner = await ownerOf(client, id);
        const names = (await client.streams.list(owner)).map((stream) => stream.name);
        if (!flags.json && !names.includes(name))
          warn(`Nothing was written to "${name}" so far. Streams: ${names.join(", ") || "none"}.`);
        const read = (follow: boolean) => client.streams.read(owner, name, { after, follow });
        const state = await (flags.json
          ? printJson(read(flags.follow))
          : printText(withoutVoid(read, flags.follow), after));
        if (!flags.follow || state === undefined || state === "succeeded") return;
        const noun = "runId" in owner ? "run" : "job";
        const message = `The ${noun} ended as ${state}, so its stream may be incomplete.`;
        throw new CliError(`${noun}_failed`, message, { ...owner, state });
      }),
    );
}

/** The streams of a run's job belong to that run. */
async function ownerOf(client: Client, id: string): Promise<Owner> {
  try {
    const { runId } = await client.getJob(id);
    return runId === undefined ? { jobId: id } : { runId };
  } catch (error) {
    const codes = ["job_not_found", "permission_denied"];
    if (error instanceof BatonError && codes.includes(error.code)) return { runId: id };
    throw error;
  }
}

/** Leaves out the chunks that are void already. It reads the stored part twice, so that no chunk is held in memory. */
async function* withoutVoid(read: (follow: boolean) => Events, follow: boolean): Events {
  const resets: Extract<StreamEvent, { readonly kind: "reset" }>[] = [];
  for await (const event of read(false)) if (event.kind === "reset") resets.push(event);
  if (resets.length > 0) note(`Applied ${countText(resets.length, "reset")} of earlier attempts.`);
  const bySource = Map.groupBy(resets, ({ source }) => source);
  const isVoid = (source: string, at: number): boolean =>
    bySource.get(source)?.some(({ from, position }) => from <= at && at < position) === true;
  for await (const event of read(follow))
    if (event.kind !== "chunk" || !isVoid(event.source, event.position)) yield event;
}

/** @returns the owner's state, if it has ended */
async function printJson(events: Events): Promise<string | undefined> {
  for await (const event of events) {
    await writeJsonLine(event);
    if (event.kind === "end") return event.state;
  }
  return undefined;
}

/** @returns the owner's state, if it has ended */
async function printText(events: Events, after: number): Promise<string | undefined> {
  const printer = new StreamPrinter(after);
  try {
    for await (const event of events) {
      if (event.kind === "end") return event.state;
      await (event.kind === "chunk" ? printer.chunk(event) : printer.reset(event));
    }
    return undefined;
  } finally {
    await printer.endLine();
    if (printer.hasVoidOutput && !process.stdout.isTTY) {
      warn("A retry voided part of this output. Read the stream again, or use --json.");
      process.exitCode = EXIT.failed;
    }
  }
}

import { JobFailedError, type Client, type Job } from "@baton/sdk";
import { JOB_OPTIONS } from "@baton/sdk/internal";
import { Command } from "commander";

import { useClient, withClientOptions, type ClientFlags } from "../../client.ts";
import { readInput, readText, STDIN } from "../../input/input.ts";
import { optionsOfFlags, withOptionFlags } from "../../input/option-flags.ts";
import { parseDuration } from "../../input/option-values.ts";
import {
  isTableOptionGiven,
  withTableOptions,
  type TableFlags,
} from "../../input/table-options.ts";
import { hintText } from "../../output/hint-text.ts";
import { progressText, stateText } from "../../output/job-text.ts";
import { parseJsonText } from "../../output/json-text.ts";
import { note, redrawNote, writeJson, writeLine, writeView } from "../../output/output.ts";
import { warn } from "../../output/warnings.ts";
import { endsWithin } from "../../run/lifetime.ts";
import { usageError, CliError } from "../../../base/shell/cli-error.ts";

interface Flags extends ClientFlags, TableFlags {
  readonly inputContentType?: string;
  readonly dryRun?: true;
  readonly inputFile?: string;
  readonly file?: string;
  readonly wait?: true;
  readonly waitTimeoutMs?: number;
}

/** `baton submit` */
export function createCommand(): Command {
  const command = new Command("submit")
    .description("Submits a job, or one for each row or line of a file.")
    .argument("[task]", "name of the task; with --file, the task of lines that do not name one")
    .argument("[input]", 'JSON; "-" reads it from standard input (default: null)')
    .option("--input-file <path>", 'read the input from a file; "-" is standard input')
    .option("--wait", "wait until the job ends and print its result")
    .option(
      "--wait-timeout-ms <duration>",
      "maximum time to wait; the job continues",
      parseDuration,
    )
    .option(
      "--file <path>",
      'submit each row of a table, or each line of JSON Lines, {"task", "input", …options}; "-" is standard input',
    )
    .option("--dry-run", "with --file, only print the jobs as JSON Lines");
  withClientOptions(withOptionFlags(withTableOptions(command)));
  return command.action(
    async (task: string | undefined, input: string | undefined, flags: Flags) => {
      requireFitting(task, input, flags);
      if (flags.file !== undefined) {
        // Loaded late: a single job should not wait for what only a file needs.
        const { submitFile } = await import("../../input/submit-file.ts");
        return submitFile({ ...flags, task, file: flags.file });
      }
      await submitOne(task ?? "", input, flags);
    },
  );
}

function requireFitting(task: string | undefined, input: string | undefined, flags: Flags): void {
  if (flags.file === undefined) {
    if (task === undefined)
      throw usageError("Expected the name of a task, or --file, got neither.");
    if (input !== undefined && flags.inputFile !== undefined) {
      throw usageError("Expected the input as an argument or by --input-file, got both.");
    }
    if (flags.dryRun || flags.format !== undefined || isTableOptionGiven(flags))
      throw usageError("--dry-run, --format and the options for tables require --file.");
    if (flags.waitTimeoutMs !== undefined && !flags.wait) {
      throw usageError("--wait-timeout-ms requires --wait.");
    }
    return;
  }
  if (input !== undefined || flags.inputFile !== undefined) {
    throw usageError("With --file each line has its own input, got another one.");
  }
  if (flags.wait) throw usageError("--wait waits for one job, and --file submits many.");
}

async function submitOne(task: string, text: string | undefined, flags: Flags): Promise<void> {
  const input = await inputOf(text, flags);
  await useClient(flags, async (client) => {
    const job = await client.enqueue(task, input, optionsOfFlags(JOB_OPTIONS, flags));
    if (job.isDuplicate) note(`This job was submitted before: ${job.id}`);
    if (flags.wait) return waitFor(client, job.id, flags);
    if (flags.json) {
      return writeJson({ id: job.id, state: job.state, isDuplicate: job.isDuplicate });
    }
    await writeLine(job.id);
    if (process.stderr.isTTY)
      note(`"${hintText({ name: "status", operands: [job.id] }, flags)}" shows how it is doing.`);
  });
}

async function inputOf(text: string | undefined, flags: Flags): Promise<unknown> {
  const path = flags.inputFile ?? (text === STDIN ? STDIN : undefined);
  const contentType = flags.inputContentType ?? "application/json";
  if (contentType !== "application/json") {
    return path === undefined ? Buffer.from(text ?? "") : readInput(path);
  }
  if (path === undefined) return text === undefined ? null : parseJsonText(text, "the input");
  return parseJsonText(await readText(path, "the input"), "the input");
}

async function waitFor(client: Client, id: string, flags: Flags): Promise<void> {
  const onInterrupt = () => {
    note(`\nThe job continues: ${hintText({ name: "watch", operands: [id] }, flags)}`);
    process.off("SIGINT", onInterrupt);
    process.kill(process.pid, "SIGINT");
  };
  process.on("SIGINT", onInterrupt);
  const timeout = flags.waitTimeoutMs;
  const late = new AbortController();
  const line = waitLine();
  let last: Job | undefined;
  const follow = async (): Promise<void> => {
    for await (const job of client.job(id).watch({ signal: late.signal })) {
      last = job;
      line.show(job);
      if (job.holds.length > 0) line.end();
      for (const { message } of job.holds) warn(message);
    }
  };
  try {
    await endsWithin(timeout ?? Number.POSITIVE_INFINITY, follow());
  } finally {
    late.abort();
    line.end();
    process.off("SIGINT", onInterrupt);
  }
  if (last?.state !== "succeeded" && last?.state !== "dead" && last?.state !== "cancelled") {
    const message = `Job ${id} has not ended within ${timeout} ms; it continues.`;
    throw new CliError("deadline_exceeded", message, { jobId: id, timeoutMs: timeout });
  }
  if (flags.json)
    await writeView({ id: last.id, state: last.state, error: last.error, result: last.result });
  if (last.state !== "succeeded") throw new JobFailedError(last);
  if (!flags.json) await writeJson(last.result ?? null);
}

/** State and progress on one line of the terminal; nothing elsewhere. */
function waitLine(): { show(job: Job): void; end(): void } {
  if (!process.stderr.isTTY) return { show: () => undefined, end: () => undefined };
  return {
    show: (job) => {
      const progress = job.progress === undefined ? "" : `  ${progressText(job.progress)}`;
      const attempt = job.attempt > 1 ? `  attempt ${job.attempt}` : "";
      redrawNote(`${stateText(job.state)}${attempt}${progress}`);
    },
    end: () => redrawNote(""),
  };
}

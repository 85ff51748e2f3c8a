/** `baton submit --file`: jobs from JSON Lines or a table, streamed. */
import {
  BatonError,
  type JobRequest,
  type RefusedBatch,
  type SubmitStreamResult,
} from "@baton/sdk";
import { JOB_OPTIONS } from "@baton/sdk/internal";

import { useClient, type ClientFlags } from "../client.ts";
import { countText } from "../../base/count-text.ts";
import { writeJson, writeJsonLine, writeLine } from "../output/output.ts";
import { openProgress } from "../output/progress.ts";
import type { JobSource, LineDefaults } from "./job-lines.ts";
import { openJobSource } from "./job-source.ts";
import { optionsOfFlags } from "./option-flags.ts";
import type { TableFlags } from "./table-options.ts";
import { CliError } from "../../base/shell/cli-error.ts";

export interface SubmitFileOptions extends ClientFlags, TableFlags {
  readonly dryRun?: true;
  /** `-`: standard input. */
  readonly file: string;
  /** Of lines that name none. */
  readonly task: string | undefined;
}

/**
 * Submits the jobs of a file. All lines are checked first, so that a wrong one leaves nothing half submitted, and all that
 * are wrong are named; standard input can be read only once, and there what came before a wrong line is submitted.
 *
 * @throws CliError that names the lines and says what was accepted; bulk_refused when the server did not take all
 */
export async function submitFile(options: SubmitFileOptions): Promise<void> {
  const defaults: LineDefaults = {
    task: options.task,
    options: optionsOfFlags(JOB_OPTIONS, options),
  };
  const source = await openJobSource(options.file, options, defaults).catch((error: unknown) => {
    throw error instanceof CliError && error.code !== "file_unreadable"
      ? withEnd(error, NOTHING_SUBMITTED)
      : error;
  });
  if (options.dryRun) {
    for await (const { request } of source.jobs()) await writeJsonLine(lineOf(request));
    return;
  }
  const lines = new LineNumbers();
  const progress = openProgress({ label: "submitting", unit: "jobs", total: source.count });
  const result = await useClient(options, (client) =>
    client.submitStream(requests(source, lines), {
      allowRefused: true,
      onProgress: ({ sentCount }) => {
        lines.sentCount = sentCount;
        progress.update(sentCount);
      },
    }),
  )
    .catch((error: unknown) => {
      throw withAcceptedCount(error, lines);
    })
    .finally(() => progress.end());
  await report(options, result, lines);
}

/** As a line of JSON Lines. */
function lineOf({ task, input, options }: JobRequest): object {
  const given = Object.entries(options ?? {}).filter(([, value]) => value !== undefined);
  return {
    task,
    input: Buffer.isBuffer(input) ? input.toString("base64") : input,
    ...Object.fromEntries(given),
  };
}

async function* requests(
  source: JobSource,
  lines: LineNumbers,
): AsyncGenerator<JobRequest, void, undefined> {
  try {
    for await (const { line, request } of source.jobs()) {
      lines.add(line);
      yield request;
    }
    lines.isComplete = true;
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    // The stream adds to its own errors how many jobs were accepted before.
    throw new BatonError(error.code, error.message, error.details, { cause: error.cause });
  }
}

/** The line of each job, kept as the few places where empty lines shift them. */
class LineNumbers {
  /** Jobs that were handed to the server. */
  sentCount = 0;
  /** Whether there are no more lines. */
  isComplete = false;
  #count = 0;
  readonly #shifts: { readonly fromIndex: number; readonly by: number }[] = [];

  add(line: number): void {
    const by = line - this.#count;
    if (by !== this.#shifts.at(-1)?.by) this.#shifts.push({ fromIndex: this.#count, by });
    this.#count += 1;
  }

  hasMoreThan(jobCount: number): boolean {
    return !this.isComplete || this.#count > jobCount;
  }

  of(index: number): number {
    return index + (this.#shifts.findLast(({ fromIndex }) => fromIndex <= index)?.by ?? 1);
  }
}

async function report(
  options: SubmitFileOptions,
  result: SubmitStreamResult,
  lines: LineNumbers,
): Promise<void> {
  const { acceptedCount, duplicateCount, refusedBatchCount } = result;
  const refused = result.refused.map((batch) => refusedJson(batch, lines));
  if (options.json) await writeJson({ acceptedCount, duplicateCount, refusedBatchCount, refused });
  else await writeLine(acceptedText(result));
  if (refusedBatchCount === 0) return;
  const refusedCount = result.refused.reduce((sum, { jobCount }) => sum + jobCount, 0);
  const least = refusedBatchCount > result.refused.length ? "more than " : "";
  throw new CliError(
    "bulk_refused",
    `The server refused ${countText(refusedBatchCount, "batch", "batches")} with ${least}` +
      `${countText(refusedCount, "job")} whole, because of the lines below. Correct them and submit those batches again.`,
    { acceptedCount, items: refused.flatMap(linesToCorrect) },
  );
}

function acceptedText({ acceptedCount, duplicateCount }: SubmitStreamResult): string {
  const duplicates = duplicateCount === 0 ? "" : `, ${duplicateCount} of them submitted before`;
  return `Accepted: ${countText(acceptedCount, "job")}${duplicates}.`;
}

function refusedJson(batch: RefusedBatch, lines: LineNumbers) {
  const firstLine = lines.of(batch.firstJobIndex);
  const lastLine = lines.of(batch.firstJobIndex + batch.jobCount - 1);
  const { code, message } = batch.error;
  const items = itemsOf(batch.error).map((item) => ({
    line: lines.of(batch.firstJobIndex + item.index),
    code: item.code,
    message: item.message,
  }));
  return { firstLine, lastLine, code, message, items };
}

/** The wrong lines of a batch, or all when the server names none. */
function linesToCorrect(batch: RefusedLines): readonly object[] {
  const { firstLine, lastLine, code, message, items } = batch;
  return items.length === 0 ? [{ line: `${firstLine} to ${lastLine}`, code, message }] : items;
}

type RefusedLines = ReturnType<typeof refusedJson>;

function itemsOf(
  error: BatonError,
): readonly { readonly index: number; readonly code: string; readonly message: string }[] {
  const items = error.details["items"];
  if (!Array.isArray(items)) return [];
  const known: readonly unknown[] = items;
  return known.flatMap((item) => {
    if (typeof item !== "object" || item === null || !("index" in item)) return [];
    const { index, code, message }: Partial<Record<string, unknown>> = { ...item };
    return typeof index === "number"
      ? [{ index, code: String(code), message: String(message) }]
      : [];
  });
}

/** An error of the stream says which job; here it says which line, and what became of the others. */
function withAcceptedCount(error: unknown, lines: LineNumbers): unknown {
  if (!(error instanceof BatonError)) return error;
  const { code, message, details } = error;
  const index = details["index"];
  const line = typeof index === "number" ? lines.of(index) : undefined;
  const place = line === undefined ? "" : `Line ${line}: `;
  const placed = new CliError(
    code,
    `${place}${message}`,
    { ...details, ...(line !== undefined && { line }) },
    { cause: error },
  );
  return withEnd(placed, fateOf(details, lines));
}

const NOTHING_SUBMITTED = "Nothing was submitted.";

/** What was accepted, what is in doubt, and from where on nothing was submitted. */
function fateOf(details: BatonError["details"], lines: LineNumbers): string {
  const acceptedCount = Number(details["acceptedCount"] ?? 0);
  const answeredCount = Number(details["answeredCount"] ?? 0);
  const sentCount = details["mayHaveHappened"] === true ? lines.sentCount : answeredCount;
  if (sentCount === 0) return NOTHING_SUBMITTED;
  const range = (from: number, to: number): string =>
    `lines ${lines.of(from)} to ${lines.of(to - 1)}`;
  const part =
    acceptedCount === answeredCount ? "" : `${acceptedCount.toLocaleString("en-US")} of `;
  return [
    answeredCount > 0 &&
      `Accepted: ${part}${countText(answeredCount, "job")}, ${range(0, answeredCount)}.`,
    sentCount > answeredCount &&
      `Whether ${range(answeredCount, sentCount)} were accepted is not known.`,
    lines.hasMoreThan(sentCount) &&
      `Nothing from line ${lines.of(sentCount - 1) + 1} on was submitted.`,
  ]
    .filter((sentence) => sentence !== false)
    .join(" ");
}

/** The same error with one more sentence. */
function withEnd(error: CliError, sentence: string): CliError {
  const { code, message, details, cause } = error;
  return new CliError(code, `${message.replace(/\.$/, "")}. ${sentence}`, details, { cause });
}

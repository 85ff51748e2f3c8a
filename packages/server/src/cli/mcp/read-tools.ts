/** The tools that read from a server. */
import type { LogLine } from "@baton/sdk";
import { z } from "zod";

import { RUN_STATES } from "../../workflows/runs/domain/shown-states.ts";
import { JOB_STATES } from "../input/filter-options.ts";
import { findingPage, HOLDS_PAGE } from "../output/manual-link.ts";
import { clientTool, type ClientTool } from "./client-tool.ts";
import { reasonOf } from "../../base/error-reason.ts";

/** Logs can only be read from their start. */
const LINES_READ_MAX = 100_000;

const text = z.string().min(1).max(1_000);
const generation = z.int32().min(1).optional().describe("an earlier generation of a function");
const limit = z.int().min(1).max(50).default(20);
const cursor = text.optional().describe("nextCursor of the previous answer");
const time = text.optional().describe("RFC 3339, or an age such as 15m");
const FILTER = {
  tag: text.optional(),
  errorCode: text.optional().describe("an error code, or a fingerprint from list_errors"),
  createdAfter: time,
  createdBefore: time,
};
const JOB_FILTER = { task: text.optional(), queue: text.optional(), ...FILTER };

export const READ_TOOLS: readonly ClientTool[] = [
  clientTool({
    name: "search",
    description:
      "Finds jobs and runs by ids, tags, keys, errors, inputs and results, newest first. App events come apart, as appEvents; their cursor needs the kind event.",
    input: {
      query: text.describe("all terms must match, such as 4711 or input.orderId=4711"),
      kind: z.enum(["job", "run", "event"]).optional(),
      limit,
      cursor,
    },
    run: async (client, { query, ...options }) => {
      const page = await client.search(query, options);
      if ((options.kind ?? options.cursor) !== undefined) return page;
      const appEvents = await client
        .search(query, { ...options, kind: "event" })
        .catch((error: unknown) => ({ notSearched: reasonOf(error) }));
      return { ...page, appEvents };
    },
  }),
  clientTool({
    name: "list_runs",
    description:
      "Lists runs of workflows and durable functions with their errors, newest first. For older ones, set createdBefore.",
    input: {
      workflow: text.optional(),
      states: z.array(z.enum(RUN_STATES)).optional(),
      hasUnresolved: z
        .boolean()
        .optional()
        .describe("with effects that are neither kept nor undone"),
      ...FILTER,
      limit,
    },
    run: async (client, { limit: count, ...filter }) => {
      const runs = await Array.fromAsync(client.runs.list(filter, { limit: count + 1 }));
      return { runs: runs.slice(0, count), hasMore: runs.length > count };
    },
  }),
  clientTool({
    name: "get_run",
    description:
      "Shows a run with its error, input, output, unresolved steps, and a page of its steps.",
    input: {
      runId: text,
      stepLimit: limit,
      stepOffset: z.int32().optional().describe("steps to skip; default: all but the last page"),
      generation,
    },
    run: (client, { runId, stepLimit, stepOffset = -stepLimit, ...options }) =>
      client.runs.get(runId, { stepLimit, stepOffset, ...options }),
  }),
  clientTool({
    name: "get_step",
    description: "Shows a step of a run with its error, stack, attempts and output.",
    input: { runId: text, step: text, generation },
    run: (client, { runId, step, ...options }) => client.runs.step(runId, step, options),
  }),
  clientTool({
    name: "plan_retry",
    description:
      "Shows which steps a retry of a run would repeat, under which idempotency keys, and about which the user must decide. Changes nothing.",
    input: { runId: text },
    run: (client, { runId }) => client.runs.planRetry(runId),
  }),
  clientTool({
    name: "list_jobs",
    description: "Lists jobs, newest first. A job that has failed for good is dead.",
    input: {
      states: z.array(z.enum(JOB_STATES)).optional(),
      isRetrying: z.boolean().optional().describe("unfinished, after a failed attempt"),
      ...JOB_FILTER,
      limit,
      cursor,
    },
    run: (client, { limit: count, cursor: from, ...filter }) =>
      client.listJobs(filter, { limit: count, cursor: from }),
  }),
  clientTool({
    name: "get_job",
    description: "Shows a job with its input, result, error and attempts.",
    input: { jobId: text },
    run: (client, { jobId }) => client.getJob(jobId),
  }),
  clientTool({
    name: "list_errors",
    description: "Counts dead jobs by task and error.",
    input: { ...JOB_FILTER, finishedAfter: time, limit },
    run: (client, { limit: count, ...filter }) => client.errors(filter, { limit: count }),
  }),
  clientTool({
    name: "read_logs",
    description: "Shows the last log lines of a job, or of all steps of a run.",
    input: {
      kind: z.enum(["job", "run"]),
      id: text,
      limit,
      before: z
        .int()
        .min(1)
        .max(LINES_READ_MAX)
        .optional()
        .describe("earlierCount of the previous answer"),
    },
    run: (client, { kind, id, limit: count, before = LINES_READ_MAX }) =>
      lastLines(kind === "job" ? client.logs(id) : client.runs.logs(id), count, before),
  }),
  clientTool({
    name: "explain",
    description:
      "Says why a job, run or queue waits, how to unblock it, and when it will start. Also names its app events, its batches and the keys that it blocks.",
    input: { kind: z.enum(["job", "run", "queue"]), id: text.describe("for a queue, its name") },
    run: async (client, { kind, id }) => ({
      ...(await client.explain(kind, id)),
      manual: HOLDS_PAGE,
    }),
  }),
  clientTool({
    name: "list_risks",
    description: "Lists the work that needs a person, with the commands that repair it.",
    input: {},
    run: async (client) => ({ risks: await client.risks(), manual: findingPage("risk") }),
  }),
  clientTool({
    name: "doctor",
    description: "Checks the database, background loops and workers, and says what to do.",
    input: {},
    run: async (client) => {
      const { findings, ...rest } = await client.diagnose();
      return {
        findings: findings.map((one) => ({ ...one, manual: findingPage(one.check) })),
        ...rest,
      };
    },
  }),
];

async function lastLines(
  all: AsyncIterable<LogLine>,
  count: number,
  before: number,
): Promise<object> {
  const lines: LogLine[] = [];
  let earlierCount = 0;
  for await (const line of all) {
    if (earlierCount + lines.length === before) return { earlierCount, lines, hasLater: true };
    if (lines.push(line) <= count) continue;
    lines.shift();
    earlierCount += 1;
  }
  return { earlierCount, lines, hasLater: false };
}

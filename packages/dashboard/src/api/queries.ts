/** What the screens ask the server, each with its key and how often it is asked again. */
import { infiniteQueryOptions, queryOptions } from "@tanstack/react-query";
import type {
  Explanation,
  JobBody,
  JobCounts,
  JobHistory,
  JobPage,
  JobWithAttempts,
  Limit,
  LogLine,
  RetryPlan,
  Home,
  Namespace,
  Pause,
  PlannedTick,
  Queue,
  Refusal,
  Risk,
  Schedule,
  ScheduleBody,
  Server,
  Settings,
  Submitted,
  StepLimitUse,
  TrippedBreaker,
  Task,
  Tick,
  Worker,
} from "../gen/api.ts";
import type { JobFilter } from "../job-filter.ts";
import { refreshMs } from "../live/follow.ts";
import { costMs, measured, restMs } from "../live/rest.ts";
import { call, get, isGone, parse, tagOf } from "./client.ts";
import { putTagged } from "./definitions.ts";
import { FIRST_SEARCH_MS, getJobs } from "./job-list.ts";
import { rawItems, rawMembers } from "./raw-members.ts";
import type { Send } from "./use-change.ts";

const POLL_MS = 5_000;
const COUNT_MS = 60_000;
const SMALL_COUNT_MS = 15_000;
/** Servers write their counts some seconds after a change, so the read that follows the change can miss them. */
const HISTORY_MS = 20_000;
const WATCH_MS = 1_500;
/** A job that is over changes only when someone tries it again. */
const OVER_MS = 20_000;
const PAGE_ROWS = 50;
/** As many as the server gives at a time, and keeps of one attempt. */
const LOG_LINES_MAX = 10_000;

/** Reads a list that has no pages. */
export async function items<Item>(path: string, signal: AbortSignal): Promise<readonly Item[]> {
  return (await get<{ readonly items: readonly Item[] }>(path, { signal })).items;
}

export const list = <Item>(path: string) =>
  queryOptions({
    queryKey: [path],
    queryFn: ({ signal }) => items<Item>(path, signal),
    refetchInterval: refreshMs,
  });

/** For a screen that is about a list of which the stream tells nothing. */
export const OFTEN = { refetchInterval: POLL_MS } as const;

export const schedules = list<Schedule>("schedules");
export const queues = list<Queue>("queues");
export const workers = queryOptions({
  ...list<Worker>("workers"),
  // A user who starts the first worker wants to see it.
  refetchInterval: ({ state }) =>
    state.data?.some((worker) => worker.state === "active") === true ? refreshMs() : POLL_MS,
});
export const servers = list<Server>("servers");
/** Servers and workers that were not let in. */
export const refusals = list<Refusal>("refusals");

export interface ListedTask extends Task {
  /** JSON text. */
  readonly inputSchemaText: string | undefined;
}

export const tasks = queryOptions({
  queryKey: ["tasks"],
  queryFn: async ({ signal }): Promise<readonly ListedTask[]> => {
    const text = await call("GET", "tasks", { signal });
    return rawItems(rawMembers(text).get("items") ?? "[]").map((item) => ({
      ...parse<Task>(item),
      inputSchemaText: rawMembers(item).get("inputSchema"),
    }));
  },
  refetchInterval: refreshMs,
});

export const namespaces = list<Namespace>("namespaces");
export const homes = list<Home>("homes");

/** What the server keeps and accepts. It changes only when the server is started anew. */
export const settings = queryOptions({
  queryKey: ["settings"],
  queryFn: ({ signal }) => get<Settings>("settings", { signal }),
  staleTime: Infinity,
});

/** Jobs of a filter, newest first, page by page. */
export const jobs = (filter: JobFilter, limit = PAGE_ROWS) =>
  infiniteQueryOptions({
    queryKey: ["jobs", filter, limit],
    queryFn: ({ queryKey, pageParam: cursor, signal }) =>
      measured(queryKey, () =>
        getJobs<JobPage>("jobs", {
          query: { ...filter, limit, cursor, searchMs: FIRST_SEARCH_MS },
          signal,
          isShared: true,
        }),
      ),
    initialPageParam: undefined as string | undefined,
    getNextPageParam: (page) => page.nextCursor ?? undefined,
    refetchInterval: (query) => Math.max(refreshMs(), restMs(query)),
  });

/** How many jobs of a filter are in which state. Counting is the most expensive read, so a slow count follows changes slowly. */
export const counts = (filter: JobFilter, isExact: boolean) =>
  queryOptions({
    queryKey: ["counts", filter, isExact],
    queryFn: ({ signal }) =>
      getJobs<JobCounts>("jobs/count", { query: { ...filter, quick: String(!isExact) }, signal }),
    // The live feed does not announce every change, such as a deletion, so a small count is also polled often.
    refetchInterval: ({ state }) =>
      isExact || state.data?.isPartial !== false ? COUNT_MS : SMALL_COUNT_MS,
    staleTime: POLL_MS,
  });

/** Whose jobs: those of a queue, of a task, or all. */
export interface JobsOf {
  readonly queue?: string;
  readonly task?: string;
}

/** @param after an age */
export const jobHistory = (of: JobsOf, after: string) =>
  queryOptions({
    queryKey: ["job history", of, after],
    queryFn: ({ signal }) => get<JobHistory>("jobs/history", { query: { ...of, after }, signal }),
    refetchInterval: HISTORY_MS,
  });

/** What became of the latest ticks of a schedule. */
export const ticks = (schedule: string) =>
  queryOptions({
    queryKey: ["ticks", schedule],
    queryFn: ({ signal }) => items<Tick>(`schedules/${encodeURIComponent(schedule)}/ticks`, signal),
    refetchInterval: POLL_MS,
  });

export const nextTicks = (name: string) =>
  queryOptions({
    queryKey: ["next ticks", name],
    queryFn: async ({ signal }) => {
      const body = JSON.stringify({ name });
      const text = await call("POST", "schedules/preview", { body, signal });
      return parse<{ readonly ticks: readonly PlannedTick[] }>(text).ticks;
    },
    refetchInterval: POLL_MS,
  });

/** A schedule, and the input of its jobs as JSON text. */
export const schedule = (name: string) =>
  queryOptions({
    queryKey: ["schedule", name],
    queryFn: async ({ signal }) => {
      const text = await call("GET", `schedules/${encodeURIComponent(name)}`, { signal });
      const input = rawMembers(rawMembers(text).get("job") ?? "{}").get("input") ?? "null";
      return { schedule: parse<Schedule>(text), input };
    },
    // Its readers ask again by themselves: the form at an interval, and the page when `updatedAt` has changed.
    staleTime: Infinity,
    gcTime: 0,
  });

interface SchedulePlan {
  readonly summary: string;
  readonly removed: readonly PlannedTick[];
  readonly added: readonly PlannedTick[];
  readonly kept: readonly PlannedTick[];
  readonly until?: string;
}

/** What a rule would change. @param rule JSON text @param name of the schedule that has another rule now, if any */
export const schedulePlan = (name: string | undefined, rule: string) =>
  queryOptions({
    queryKey: ["plan", name, rule],
    queryFn: async ({ signal }): Promise<SchedulePlan> => {
      const body = `{"rule":${rule}}`;
      if (name !== undefined) {
        const path = `schedules/${encodeURIComponent(name)}/plan` as const;
        return parse<SchedulePlan>(await call("POST", path, { body, signal }));
      }
      const text = await call("POST", "schedules/preview", { body, signal });
      const { summary, ticks: kept } = parse<{
        readonly summary: string;
        readonly ticks: readonly PlannedTick[];
      }>(text);
      return { summary, removed: [], added: [], kept };
    },
    staleTime: Infinity,
  });

/** Saves a schedule whose jobs' input goes out as it was typed. @param updatedAt of the one that it replaces */
export function putSchedule(
  send: Send,
  name: string,
  others: Omit<ScheduleBody, "job">,
  job: ScheduleBody["job"],
  input: string,
  updatedAt: string | undefined,
): Promise<string> {
  const { input: _input, ...target } = job;
  const jobText = `${JSON.stringify(target).slice(0, -1)},"input":${input}}`;
  const body = `${JSON.stringify(others).slice(0, -1)},"job":${jobText}}`;
  return send("PUT", `schedules/${encodeURIComponent(name)}`, { body, replaces: tagOf(updatedAt) });
}

/** A job whose payloads are JSON text, exactly as the server has them. */
export interface JobDetails {
  readonly job: JobWithAttempts;
  readonly input: string | undefined;
  readonly result: string | undefined;
  readonly progress: string | undefined;
  readonly checkpoint: string | undefined;
}

export const FINAL_STATES: readonly string[] = ["succeeded", "dead", "cancelled"];

export const job = (id: string) =>
  queryOptions({
    queryKey: ["job", id],
    queryFn: async ({ signal }): Promise<JobDetails> => {
      const text = await call("GET", `jobs/${encodeURIComponent(id)}`, { signal });
      const raw = rawMembers(text);
      return {
        job: parse<JobWithAttempts>(text),
        input: raw.get("input"),
        result: raw.get("result"),
        progress: raw.get("progress"),
        checkpoint: raw.get("checkpoint"),
      };
    },
    refetchInterval: ({ state: { data, error } }) =>
      !isGone(error) && (FINAL_STATES.includes(data?.job.state ?? "") ? OVER_MS : WATCH_MS),
  });

export interface LogEntry extends LogLine {
  /** JSON text. */
  readonly fieldsText: string | undefined;
}

/** The id of the latest job of a task that succeeded; null when there is none. */
export const lastSuccess = (task: string) =>
  queryOptions({
    queryKey: ["last success", task],
    queryFn: async ({ signal }) => {
      const query = { task, state: "succeeded", limit: 1 };
      return parse<JobPage>(await call("GET", "jobs", { query, signal })).items[0]?.id ?? null;
    },
    // A comparison must not switch to another job while someone reads it.
    refetchInterval: false,
  });

/** The log of a job, or of one attempt, oldest line first; `hasMore` when it is longer than what is shown. */
export const log = (id: string, isOver: boolean, attempt?: number) =>
  queryOptions({
    queryKey: ["log", id, isOver, attempt],
    queryFn: async ({ queryKey, signal }) => {
      const path = `jobs/${encodeURIComponent(id)}/logs`;
      const query = { limit: LOG_LINES_MAX, attempt };
      const text = await measured(queryKey, () => call("GET", path, { query, signal }));
      const lines = rawItems(rawMembers(text).get("items") ?? "[]").map((line): LogEntry => ({
        ...parse<LogLine>(line),
        fieldsText: rawMembers(line).get("fields"),
      }));
      return { lines, hasMore: parse<JobPage>(text).nextCursor !== null };
    },
    // A long log is read less often.
    refetchInterval: (query) => !isOver && Math.max(WATCH_MS, costMs(query)),
  });

/** What submits a job once more. */
export interface JobSpec {
  readonly body: Omit<JobBody, "input">;
  /** JSON text. */
  readonly input: string;
}

export const jobSpec = (id: string) =>
  queryOptions({
    queryKey: ["job spec", id],
    queryFn: async ({ signal }): Promise<JobSpec> => {
      const text = await call("GET", `jobs/${encodeURIComponent(id)}/spec`, { signal });
      const { input: _parsed, ...body } = parse<JobBody>(text);
      return { body, input: rawMembers(text).get("input") ?? "null" };
    },
    // A form that someone fills in must not change below their hands.
    staleTime: Infinity,
    gcTime: 0,
  });

/** Submits a job whose input goes out as it was typed. */
export async function submitJob(send: Send, { body, input }: JobSpec): Promise<Submitted> {
  const text = `${JSON.stringify(body).slice(0, -1)},"input":${input}}`;
  return parse<Submitted>(await send("POST", "jobs", { body: text }));
}

const post = (send: Send, path: string, body: object = {}) =>
  send("POST", path, { body: JSON.stringify(body) });

export const cancelJob = (send: Send, id: string, reason: string | undefined) =>
  post(send, `jobs/${encodeURIComponent(id)}/cancel`, { reason });
/** Absent fields stay as they are. */
export interface JobChange {
  readonly delayMs?: number | undefined;
  readonly priority?: number | undefined;
  readonly queue?: string | undefined;
}
export const changeJob = (send: Send, id: string, change: JobChange, reason?: string) =>
  post(send, `jobs/${encodeURIComponent(id)}/change`, { ...change, reason });
export const deleteJob = (send: Send, id: string) =>
  send("DELETE", `jobs/${encodeURIComponent(id)}`);
/** The redrive of a run's job is refused if a retry would need decisions, or if another repair follows its plan. */
export async function redriveJob(send: Send, id: string): Promise<string> {
  const path = `jobs/${encodeURIComponent(id)}/redrive`;
  const { repairCount } = parse<RetryPlan>(await send("GET", `${path}-plan`));
  return post(send, path, { repairCount });
}
export const skipJob = (send: Send, id: string) =>
  post(send, `jobs/${encodeURIComponent(id)}/skip`);

/** Everything that needs a person, the most harmful first. */
export const risks = queryOptions({
  queryKey: ["risks"],
  queryFn: ({ queryKey, signal }) =>
    measured(
      queryKey,
      async () =>
        (await get<{ readonly items: readonly Risk[] }>("risks", { signal, isShared: true })).items,
    ),
  refetchInterval: restMs,
});

export const pauses = list<Pause>("holds");

export interface PauseTarget {
  readonly kind: Pause["kind"];
  /** Of a run its id, of a worker its name. */
  readonly name: string;
}
export interface PauseWish {
  readonly reason: string | undefined;
  /** Absent: the pause lasts until it is ended. */
  readonly until: string | undefined;
  /** Of a worker: it ends when it has finished what it runs. */
  readonly thenStops?: boolean | undefined;
}

const pausePath = ({ kind, name }: PauseTarget) => `holds/${kind}/${encodeURIComponent(name)}`;
export const pause = (send: Send, target: PauseTarget, wish: PauseWish) =>
  send("PUT", pausePath(target), { body: JSON.stringify(wish) });
export const resume = (send: Send, target: PauseTarget) => send("DELETE", pausePath(target));

/** Takes a server out for maintenance, or lets it have workers again. */
export const drainServer = (send: Send, name: string, isDraining: boolean) =>
  post(send, `servers/${encodeURIComponent(name)}/${isDraining ? "drain" : "undrain"}`);

export const limits = list<Limit>("limits");
export const stepLimits = list<StepLimitUse>("step-limits");
export const breakers = list<TrippedBreaker>("breakers");
export const resetBreaker = (send: Send, { limit, key }: TrippedBreaker) =>
  post(send, "breakers/reset", { limit, key });

/** What a limit is made of. */
export type LimitWish = NonNullable<Task["limits"]>[number];

export const putLimit = (
  send: Send,
  { name, ...limit }: LimitWish,
  updatedAt: string | undefined,
) => putTagged(send, `limits/${encodeURIComponent(name)}`, limit, tagOf(updatedAt));
export const deleteLimit = (send: Send, name: string) =>
  send("DELETE", `limits/${encodeURIComponent(name)}`);

/** Why something does not go on, and when it will. */
export const explanation = (kind: "jobs" | "runs" | "queues", name: string) =>
  queryOptions({
    queryKey: ["explanation", kind, name],
    queryFn: async ({ signal }) => {
      const path = `${kind}/${encodeURIComponent(name)}/explanation`;
      return get<Explanation>(path, { signal });
    },
    refetchInterval: POLL_MS,
  });

/** @returns the id of the job */
export const runSchedule = async (send: Send, name: string) =>
  parse<{ readonly jobId: string }>(await post(send, `schedules/${encodeURIComponent(name)}/run`))
    .jobId;

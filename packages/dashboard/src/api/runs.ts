/** What the screens of workflows and runs ask the server, and what they tell it to do. */
import { queryOptions } from "@tanstack/react-query";
import type {
  Run,
  RunEntry,
  RunPage,
  WorkflowCheck,
  WorkflowDetails,
  WorkflowPage,
} from "../gen/api.ts";
import { costMs, measured, restMs } from "../live/rest.ts";
import type { RunFilter } from "../run/run-address.ts";
import { shownState } from "../run/step-tree.ts";
import { call, get, parse, tagOf } from "./client.ts";
import { pagesOf } from "./pages.ts";
import { rawItems, rawMembers } from "./raw-members.ts";
import type { Send } from "./use-change.ts";

const PAGE_ROWS = 50;
const WATCH_MS = 1_500;
/** A run that is over changes only when someone lets it go on. */
const OVER_MS = 20_000;

/** A graph has no more steps, so only the runs of functions have pages. */
export const PAGE_STEPS = 10_000;

/** Runs of a filter, newest first, page by page. */
export const runPages = (filter: RunFilter, limit = PAGE_ROWS) =>
  pagesOf<RunPage>(["runs", filter, limit], "runs", { ...filter, limit });

/** A run whose payloads are JSON text, exactly as the server has them. */
export interface RunDetails {
  readonly run: Run;
  readonly input: string;
  readonly output: string;
  readonly variables: string;
  readonly steps: string;
}

async function readRun(
  id: string,
  signal: AbortSignal,
  stepOffset = -PAGE_STEPS,
  generation?: string,
): Promise<RunDetails> {
  const query = { stepOffset, stepLimit: PAGE_STEPS, generation };
  const text = await call("GET", `runs/${encodeURIComponent(id)}`, { query, signal });
  const raw = rawMembers(text);
  return {
    run: parse<Run>(text),
    input: raw.get("input") ?? "null",
    output: raw.get("output") ?? "null",
    variables: raw.get("variables") ?? "{}",
    steps: raw.get("steps") ?? "[]",
  };
}

/** @param stepOffset absent: its latest steps @param generation absent: the current one */
export const run = (id: string, stepOffset?: number, generation?: string) =>
  queryOptions({
    queryKey: ["run", id, stepOffset, generation],
    queryFn: ({ queryKey, signal }) =>
      measured(queryKey, () => readRun(id, signal, stepOffset, generation)),
    // A run with thousands of steps is read less often.
    refetchInterval: (query) =>
      Math.max(query.state.data?.run.state === "running" ? WATCH_MS : OVER_MS, costMs(query)),
  });

/** What a step has last reported, as JSON text. */
export function progressOf(details: RunDetails, name: string): string | undefined {
  const index = details.run.steps.findIndex((step) => step.name === name);
  if ((details.run.steps[index]?.progress ?? null) === null) return undefined;
  return rawMembers(rawItems(details.steps)[index] ?? "{}").get("progress");
}

/** The values that a run has published, as JSON text. They are read once more when it ends. */
export const publishedState = ({ id, finishedAt }: Run) =>
  queryOptions({
    queryKey: ["published state", id, finishedAt],
    queryFn: ({ queryKey, signal }) =>
      measured(queryKey, async () => {
        const text = await call("GET", "state", { query: { runId: id }, signal });
        return rawMembers(text).get("values") ?? "{}";
      }),
    refetchInterval: (query) => Math.max(finishedAt === null ? WATCH_MS : OVER_MS, costMs(query)),
  });

/** Running items that are searched for approvals: each costs a request. */
const ITEMS_SEARCHED_MAX = 50;
const ITEMS_LISTED_MAX = 1_000;
const ITEMS_WATCH_MS = 3_000;

/** Whether a run has child runs for the items of a list, in which approvals may wait. */
export function hasItemRuns({ steps }: Run): boolean {
  return steps.some(
    ({ kind, task, state }) => kind === "each" && task === null && state === "running",
  );
}

/** The oldest running child runs below a run's `each` steps, at any depth. */
export const itemRuns = (id: string) =>
  queryOptions({
    queryKey: ["runs", "items", id],
    queryFn: ({ queryKey, signal }) =>
      measured(queryKey, async () => {
        const found: RunDetails[] = [];
        const parents = [id];
        for (const parentId of parents) {
          if (found.length === ITEMS_SEARCHED_MAX) break;
          const query = { parentId, state: "running", limit: ITEMS_LISTED_MAX };
          const { items } = await get<RunPage>("runs", { query, signal });
          const oldest = items.toReversed().slice(0, ITEMS_SEARCHED_MAX - found.length);
          const read = await Promise.all(oldest.map((item) => readRun(item.id, signal)));
          found.push(...read);
          parents.push(...read.flatMap((child) => (hasItemRuns(child.run) ? child.run.id : [])));
        }
        return found;
      }),
    refetchInterval: (query) => Math.max(ITEMS_WATCH_MS, costMs(query)),
  });

/** The state of each step by its name. What a run that is over did does not change, so it is read once. */
export const stepStates = ({ id, state, finishedAt }: RunEntry) =>
  queryOptions({
    queryKey: ["step states", id, state, finishedAt],
    queryFn: async ({ signal }) => {
      const { steps } = (await readRun(id, signal, 0)).run;
      return steps.map((step) => [step.name, shownState(step)] as const);
    },
    staleTime: finishedAt === null ? 0 : Infinity,
    refetchInterval: (query) => finishedAt === null && restMs(query),
  });

/** The latest version of each workflow, by name, page by page. */
export const workflowPages = pagesOf<WorkflowPage>(["workflows"], "workflows", {
  limit: PAGE_ROWS,
});

/** A workflow, and its definition as it was sent, as JSON text. @param version absent: the latest */
export const workflow = (name: string, version?: number) =>
  queryOptions({
    queryKey: ["workflow", name, version],
    queryFn: async ({ signal }) => {
      const path = `workflows/${encodeURIComponent(name)}`;
      const text = await call("GET", path, { query: { version }, signal });
      const definition = rawMembers(text).get("definition") ?? "{}";
      return { workflow: parse<WorkflowDetails>(text), definition };
    },
    // A version never changes, but there may be a new one.
    staleTime: version === undefined ? 0 : Infinity,
    refetchInterval: version === undefined && restMs,
  });

/** The server lists no more. */
export const VERSIONS_LISTED_MAX = 1_000;

/** The numbers of the versions that a workflow still has, newest first. Deleted ones leave gaps. */
export const workflowVersions = (name: string) =>
  queryOptions({
    queryKey: ["workflow versions", name],
    queryFn: async ({ signal }) => {
      const { items } = await get<{ readonly items: readonly { readonly version: number }[] }>(
        `workflows/${encodeURIComponent(name)}/versions`,
        { signal },
      );
      return items.map(({ version }) => version);
    },
    refetchInterval: OVER_MS,
  });

/** Starts a run whose input goes out as it was typed. @param input JSON text @returns its id */
export async function startRun(
  send: Send,
  name: string,
  version: number | undefined,
  input: string,
  tags?: readonly string[],
): Promise<string> {
  const body = `${JSON.stringify({ workflow: name, version, tags }).slice(0, -1)},"input":${input}}`;
  return parse<{ readonly runId: string }>(await send("POST", "runs", { body })).runId;
}

/** Stores the next version of a workflow. @param definition JSON text @param latest the version that it replaces, if any */
export const putWorkflow = (
  send: Send,
  name: string,
  definition: string,
  latest: number | undefined,
) =>
  send("PUT", `workflows/${encodeURIComponent(name)}`, {
    body: definition,
    replaces: tagOf(latest),
  });

/** What is wrong with a text of YAML, and its steps. */
export const workflowCheck = (text: string) =>
  queryOptions({
    queryKey: ["workflow check", text],
    queryFn: async ({ signal }) =>
      parse<WorkflowCheck>(
        await call("POST", "workflow-checks", { body: JSON.stringify({ text }), signal }),
      ),
    staleTime: Infinity,
    gcTime: 0,
  });

/** Starts a run of a definition that is not stored. Both are JSON text. @returns its id */
export async function startTestRun(send: Send, definition: string, input: string): Promise<string> {
  const body = `{"definition":${definition},"input":${input},"tags":["test"]}`;
  return parse<{ readonly runId: string }>(await send("POST", "runs", { body })).runId;
}

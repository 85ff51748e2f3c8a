/** Changes of one run or of many, and their dry runs. The first screen needs none of this, and must not import it. */
import { queryOptions } from "@tanstack/react-query";

import type { Fact } from "../../../sdk/src/portable/retry-dangers.ts";
import type { RunsQuestion } from "../bulk-question.ts";
import type { Dismissals, RetryPlan, RunChanges, UnresolvedPage } from "../gen/api.ts";
import type { RunFilter } from "../run/run-address.ts";
import { call, get, parse, dryRunOfRuns } from "./client.ts";
import {
  NO_DECISIONS,
  repairBody,
  type Decisions,
  type Question,
  type Repair,
} from "./decisions.ts";
import type { Send } from "./use-change.ts";

/** The runs or steps that the server changes in one call. */
export const CHANGED_MAX = 100;

/** What people do to a run. `payload` is JSON text. */
export type RunChange =
  | {
      readonly kind: "pause" | "cancel";
      readonly reason: string | undefined;
      readonly force?: true | undefined;
    }
  | { readonly kind: "resume" }
  | {
      readonly kind: "repair";
      readonly repair: Repair;
      readonly decisions: Decisions;
      /** The plan that the operator has seen. The server refuses the repair if the run has changed since. */
      readonly plan: RetryPlan;
    }
  | { readonly kind: "undo"; readonly step: string }
  | { readonly kind: "dismiss"; readonly step: string; readonly answer: Fact | undefined }
  | {
      readonly kind: "signal";
      readonly name: string;
      readonly payload: string;
      readonly execution?: number | null;
    };

export function changeRun(send: Send, id: string, change: RunChange): Promise<string> {
  const post = (path: string, body = "{}") =>
    send("POST", `runs/${encodeURIComponent(id)}/${path}`, { body });
  const ofStep = ({ step, kind }: { readonly step: string; readonly kind: string }) =>
    `steps/${encodeURIComponent(step)}/${kind}`;
  switch (change.kind) {
    case "pause":
    case "cancel":
      return post(change.kind, JSON.stringify({ reason: change.reason, force: change.force }));
    case "resume":
      return post(change.kind);
    case "repair": {
      const { repair, decisions } = change;
      const { repairCount, questionsId } = change.plan;
      const body = repairBody({ repairCount, questionsId }, decisions, repair.input);
      return post("step" in repair ? ofStep(repair) : repair.kind, body);
    }
    case "undo":
      return post(ofStep(change));
    case "dismiss":
      return post(ofStep(change), JSON.stringify({ answer: change.answer }));
    case "signal":
      return post(
        `signals/${encodeURIComponent(change.name)}`,
        `{"payload":${change.payload},"execution":${change.execution ?? null}}`,
      );
  }
}

/** Read anew for each dialog, and for each set of answers. @param body from `repairBody` */
export const repairPlan = (id: string, body: string) =>
  queryOptions({
    queryKey: ["repair plan", id, body],
    queryFn: async ({ signal }) => {
      const path = `runs/${encodeURIComponent(id)}/repair-plan` as const;
      return parse<RetryPlan>(await call("POST", path, { body, signal }));
    },
    staleTime: "static",
    gcTime: 0,
  });

interface RunsChange {
  readonly kind: RunsQuestion["kind"];
  readonly filter: object;
  readonly reason?: string | undefined;
  readonly questionsId?: string | undefined;
}

export type ChangedRun = RunChanges["items"][number];

/** Changes all runs of a filter. A caller that leaves its loop changes no further page. */
export function changePages(
  send: Send,
  change: RunsChange,
  decisions = NO_DECISIONS,
): AsyncGenerator<RunChanges, void, void> {
  return runPagesOf(async (cursor) => {
    const fields = { ...change, cursor };
    const body = decisions.size > 0 ? repairBody(fields, decisions) : JSON.stringify(fields);
    return parse<RunChanges>(await send("POST", "runs/changes", { body }));
  });
}

async function* runPagesOf(
  read: (cursor: string | undefined) => Promise<RunChanges>,
): AsyncGenerator<RunChanges, void, void> {
  let cursor: string | undefined;
  do {
    const page = await read(cursor);
    yield page;
    cursor = page.nextCursor ?? undefined;
  } while (cursor !== undefined);
}

/** Runs that have the same questions. */
export interface RetryGroup {
  readonly questionsId: string;
  readonly questions: readonly Question[];
  readonly runs: readonly ChangedRun[];
}

export interface RetryPreview {
  /** The largest first. */
  readonly groups: readonly RetryGroup[];
  /** The runs of no group: they need no answers, or have a refusal. */
  readonly others: readonly ChangedRun[];
}

/** The dry run of a retry, over all pages. It is read once for each dialog, which retries no other runs. */
export const retryPreview = (filter: object, onProgress: (count: number) => void) =>
  queryOptions({
    queryKey: ["dry run of a retry", filter],
    queryFn: async ({ signal }): Promise<RetryPreview> => {
      const groups = new Map<string, RetryGroup & { readonly runs: ChangedRun[] }>();
      const others: ChangedRun[] = [];
      let count = 0;
      const read = (cursor?: string) => dryRunOfRuns<RunChanges>({ kind: "retry", filter, cursor });
      for await (const page of runPagesOf(read)) {
        signal.throwIfAborted();
        for (const { questionsId, questions } of page.groups ?? [])
          if (!groups.has(questionsId))
            groups.set(questionsId, { questionsId, questions, runs: [] });
        for (const run of page.items) (groups.get(run.questionsId ?? "")?.runs ?? others).push(run);
        count += page.items.length;
        onProgress(count);
      }
      const sorted = [...groups.values()].toSorted((a, b) => b.runs.length - a.runs.length);
      return { groups: sorted, others };
    },
    staleTime: "static",
    gcTime: 0,
  });

export type ListedStep = UnresolvedPage["items"][number];

/** A dialog reads no further page once it has this number of steps. */
const LISTED_STEPS_MAX = 1_000;

/** Read once for each dialog, which dismisses nothing else. */
export const unresolvedSteps = (filter: RunFilter) =>
  queryOptions({
    queryKey: ["unresolved steps", filter],
    queryFn: async ({ signal }) => {
      const steps: ListedStep[] = [];
      let cursor: string | undefined;
      do {
        const query = { ...filter, cursor };
        const page = await get<UnresolvedPage>("runs/unresolved", { query, signal });
        steps.push(...page.items);
        cursor = page.nextCursor ?? undefined;
      } while (cursor !== undefined && steps.length < LISTED_STEPS_MAX);
      return { steps, hasMore: cursor !== undefined };
    },
    staleTime: "static",
    gcTime: 0,
  });

/** @param steps at most `CHANGED_MAX` */
export async function dismissSteps(
  send: Send,
  steps: readonly ListedStep[],
  answer: Fact | undefined,
): Promise<Dismissals> {
  return parse<Dismissals>(
    await send("POST", "runs/dismissals", { body: JSON.stringify({ steps, answer }) }),
  );
}

export const deleteRun = (send: Send, id: string) =>
  send("DELETE", `runs/${encodeURIComponent(id)}`);

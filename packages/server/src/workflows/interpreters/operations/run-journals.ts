/**
 * Operations that read the journals of interpreted runs, and add notes to their entries. Only the interpreter's own API calls them. It
 * builds its views of executions and tasks from them. Only a decision changes the headers and payloads of entries.
 */
import { RUN_GATHERED_BYTES_MAX } from "../../../base/limits.ts";
import { IN_NAMESPACE, itself, operation } from "../../../base/operation.ts";
import { omitted, type Payloads } from "../../../base/payloads.ts";
import { withRetry } from "../../../db/retry.ts";
import { OF_WORKER, withoutOutput } from "../../../engine/jobs/operations/job-policy.ts";
import { runContextOf } from "../dispatch/polled-steps.ts";
import type { JobProgress } from "../domain/interpreter.ts";
import type { Entry, EntryHeader } from "../domain/journal.ts";
import type { RunSummary, StepContext } from "../../runs/domain/run-view.ts";
import { entryFind, entryListWhole, entryNote, jobProgress } from "../store/run-entry.ts";
import { runFull, toSummary } from "../../runs/store/run-read.ts";
import { deciderOf } from "../../decisions/transactions/deciders/choose-decider.ts";
import type { WorkflowContext } from "../../context.ts";
import { requireRun } from "../../runs/operations/run-reads.ts";

export interface JournalView extends RunSummary {
  readonly origin: unknown;
  /** See `RunView`. */
  readonly outline: unknown;
  readonly given: object | undefined;
  readonly memo: object | undefined;
  readonly variables: Readonly<Record<string, unknown>>;
  readonly entries: readonly (Entry & { readonly job: JobProgress | undefined })[];
}

export interface EntryRef {
  readonly runId: string;
  readonly number: number;
}

export interface EntryAddress extends Omit<StepContext, "step" | "iteration"> {
  readonly head: EntryHeader;
  readonly job?: JobProgress | undefined;
}

/** The most payload bytes in one view. The latest entries get their payloads, and earlier ones are shown without. */
const SHOWN_BYTES_MAX = 8 * RUN_GATHERED_BYTES_MAX;
/** How often a view is read to get a consistent one. After that, a busy run is shown with entries that are newer than its state. */
const READS_MAX = 5;
/** The most notes that one entry keeps. */
const NOTES_MAX = 1_000;

export const RUN_JOURNALS = {
  /**
   * An interpreted run with its journal.
   *
   * @param wanted how much of the entries to read
   * @returns undefined for a run without an interpreter
   * @throws AppError run_not_found
   */
  journalGet: operation({
    ...IN_NAMESPACE,
    permission: "runs:read",
    object: itself,
    payloads: {
      input: omitted,
      output: omitted,
      error: withoutOutput,
      variables: () => ({}),
      origin: (origin, _caller, { outline }) => outline ?? origin,
      entries: {
        input: () => null,
        output: () => null,
        job: { error: withoutOutput, snoozed: withoutOutput },
      },
    } satisfies Payloads<JournalView>,
    run: journalGet,
  }),
  /**
   * The entry that a worker works on, and its run.
   *
   * @param jobId give it only for a job's first attempt, which has no progress yet. The answer can then come from the cache, without `job`
   */
  entryPlace: operation({
    // A worker's permission is enough: the answer shows no more than the task that the worker gets, and changes go through the job.
    ...OF_WORKER,
    run: async (
      context: WorkflowContext,
      { runId, number }: EntryRef,
      jobId?: string,
    ): Promise<EntryAddress | undefined> => {
      const { db, namespaceId, runs } = context;
      const known = jobId === undefined ? undefined : runs.journals.ofJob(runId, number, jobId);
      // The cache has the runs of all namespaces. Without this comparison, a caller could read an entry of another namespace.
      if (known?.row.namespace_id === namespaceId)
        return { ...runContextOf(known.row, known.program), head: known.head };
      const entry = await withRetry(db, () => entryFind(db, namespaceId, runId, number));
      const row = entry && (await withRetry(db, () => runFull(db, namespaceId, runId)));
      if (entry === undefined || row === undefined) return undefined;
      const program = await withRetry(db, () => runs.programs.get(db, row.program_id));
      const { head } = entry;
      const jobs = await withRetry(db, () =>
        jobProgress(db, head.jobId === undefined ? [] : [head.jobId]),
      );
      return { ...runContextOf(row, program), head, job: jobs.get(head.jobId ?? "") };
    },
  }),
  /** The notes of an entry, and its job. */
  entryNoteList: operation({
    ...IN_NAMESPACE,
    permission: "payloads:read",
    object: ({ runId }) => runId,
    payloads: "none",
    run: ({ db, namespaceId }: WorkflowContext, { runId, number }: EntryRef) =>
      withRetry(db, () => entryFind(db, namespaceId, runId, number)),
  }),
  /** Adds notes to an entry, also after the end of its run. */
  entryNoteAdd: operation({
    ...IN_NAMESPACE,
    permission: "runs:change",
    object: ({ runId }) => runId,
    payloads: "none",
    run: ({ db, namespaceId }: WorkflowContext, entry: EntryRef, notes: readonly string[]) =>
      entryNote(db, namespaceId, entry, notes, NOTES_MAX),
  }),
};

async function journalGet(
  context: WorkflowContext,
  runId: string,
  wanted: "none" | "heads" | "payloads",
): Promise<JournalView | undefined> {
  const { db, runs } = context;
  for (let reads = 1; ; reads += 1) {
    const row = await requireRun(context, runId, false);
    const program = await withRetry(db, () => runs.programs.get(db, row.program_id));
    const { journal, given, variables = {}, jobDefaults = {} } = row.state;
    if (!deciderOf(row.state, program).hasJournal) return undefined;
    const { entries, revision = row.revision } =
      wanted === "none"
        ? { entries: [], revision: undefined }
        : await withRetry(db, () =>
            entryListWhole(db, runId, wanted === "heads" ? 0 : SHOWN_BYTES_MAX),
          );
    // The run and its entries are read by two statements, and each returns the run's `revision`, which every decision increases. If a
    // decision came between them, the view would mix two moments, such as a running execution whose last task has completed.
    if (revision !== row.revision && reads < READS_MAX) continue;
    const ids = wanted === "payloads" ? entries.flatMap(({ head }) => head.jobId ?? []) : [];
    const jobs = ids.length === 0 ? undefined : await withRetry(db, () => jobProgress(db, ids));
    // A child without a version has got its definition as data from its parent, so the definition can contain payloads. Callers without
    // `payloads:read` get only its structure.
    const isGiven = row.parent_id !== null && row.workflow_version === null;
    return {
      ...toSummary(row),
      ...{ origin: program.origin, given, memo: journal?.memo, variables, jobDefaults },
      outline: isGiven ? runs.outlineOf(program.origin) : undefined,
      entries: entries.map((entry) => ({ ...entry, job: jobs?.get(entry.head.jobId ?? "") })),
    };
  }
}

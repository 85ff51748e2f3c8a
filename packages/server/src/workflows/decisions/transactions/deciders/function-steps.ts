/**
 * Reads the steps of a durable function for views, repairs and approvals. The function's program does not list them: they have names
 * instead of numbers, and are known only from the run's history and from the waits in its state.
 */
import { RUN_HISTORY_MAX } from "../../../../base/limits.ts";
import type { Db } from "../../../../db/db.ts";
import {
  CLEAN_UP_STEP,
  FUNCTION_STEP,
  waitingApproval,
} from "../../../functions/domain/function-state.ts";
import { attemptsIn, incidentsIn, viewFunction } from "../../../functions/domain/view-function.ts";
import { unpackStep, FUNCTION_NAME } from "../../../definitions/domain/program.ts";
import { readState } from "../../../runs/domain/run-state.ts";
import { NO_HISTORY, viewSteps } from "../../../graphs/domain/view-steps.ts";
import { recordList, recordsOfStep } from "../../../functions/store/function-record.ts";
import { runStepJobs, runStepProgress, toSummary } from "../../../runs/store/run-read.ts";
import {
  requireStep,
  SHOWN_ATTEMPTS_MAX,
  type StepReader,
  type StoredRun,
  type VersionedSteps,
} from "./decider.ts";

/** The list of a run's steps includes only outputs up to this size. */
const SHOWN_OUTPUT_BYTES_MAX = 2_048;
/** One attempt has up to three records: it becomes due, runs and ends. */
const RECORDS_MAX = 3 * SHOWN_ATTEMPTS_MAX;

export const FUNCTION_STEPS: StepReader = {
  steps: async (db, run) => (await readHistory(db, run)).steps,
  stepsWithVersions: readHistory,

  async stepDetails(db, row, { name, kind, state }) {
    const records = await recordsOfStep(db, row.id, name, RECORDS_MAX, row.archived_generation);
    const attempts = attemptsIn(kind === "step" ? records : [], state === "running");
    if (state !== "succeeded") return { attempts };
    const source = name === FUNCTION_NAME ? row : records.findLast((one) => one.state === state);
    return { attempts, output: source?.output ?? undefined };
  },

  async executions(_reads, _run, { name, readSteps }) {
    // Each call in a function has a name of its own, so a step has exactly one execution.
    const steps = await readSteps();
    const index = steps.findIndex((one) => one.name === name);
    const shown = steps[requireStep(index, name)];
    const { state = "", jobId, childId, startedAt = new Date(0), finishedAt, error } = shown ?? {};
    return { items: [{ state, jobId, childId, startedAt, finishedAt, error: error?.message }] };
  },

  incidents: async (db, { row }) => incidentsIn(await recordList(db, row.id)),

  workNames(steps) {
    const names = new Map(steps.map(({ name, jobId, childId }) => [jobId ?? childId, name]));
    return (id) => names.get(id) ?? FUNCTION_NAME;
  },

  placeOf: (_program, name) => ({ step: FUNCTION_STEP, name }),
  commandedStep: (_program, step, reason) =>
    step === null ? { step: undefined, reason } : { step: reason },
  isOrderKnown: false,
  parentSteps: () => [FUNCTION_STEP, CLEAN_UP_STEP],

  linkExecutions(_program, state, step) {
    // The link of a function is for one request, so the approval must be waiting. The exception is a retry that repeats the step which
    // sends the link, while the earlier decision still counts. That step must not fail, so it gets a link for execution 0, which decides
    // nothing.
    const isDecided = state.function?.decisions?.some(({ name }) => name === step) === true;
    const [asked] = waitingApproval(state.function, step) ?? (isDecided ? [0] : []);
    return unpackStep(requireStep(asked, step)).execution;
  },

  async askedByLink(_db, { row: { state, generation } }, link) {
    const [step = 0, wait] = waitingApproval(state.function, link.step) ?? [];
    // The link must be for the request that is waiting. An older link would approve something that its holder has not seen. Each request
    // gets a new execution number, also after a restart, so `generation` only guards against a number that has wrapped around. The decision
    // compares the execution again under the run's lock, so this test mainly keeps an old link from showing the new request.
    if (
      wait === undefined ||
      link.generation !== generation ||
      link.executions !== unpackStep(step).execution
    )
      return undefined;
    return { approvers: wait.approvers, title: wait.title, details: wait.details, isWaiting: true };
  },

  askedAt({ state, ...row }) {
    const wait = state.function?.waits[row.step];
    if (wait === undefined) return undefined;
    const { name, approvers, title, details, sinceMs, dueMs } = wait;
    const times = {
      since: new Date(sinceMs),
      dueAt: dueMs === undefined ? undefined : new Date(dueMs),
    };
    return {
      step: name,
      execution: unpackStep(row.step).execution,
      approvers,
      title,
      details,
      ...times,
    };
  },
};

async function readHistory(db: Db, { row, program }: StoredRun): Promise<VersionedSteps> {
  const [whole] = viewSteps(program, readState(row.state, program), NO_HISTORY);
  const [records, jobs, progress] = await Promise.all([
    recordList(db, row.id, 0, SHOWN_OUTPUT_BYTES_MAX, row.archived_generation),
    runStepJobs(db, row.id, RUN_HISTORY_MAX),
    row.has_streams === true ? runStepProgress(db, row) : undefined,
  ]);
  const steps = viewFunction(toSummary(row), whole?.task, row.state.function, { records, jobs });
  return {
    steps: progress ? steps.map((step) => ({ ...step, progress: progress.get(step.name) })) : steps,
    codeVersions: [...new Set(records.flatMap(({ codeVersion }) => codeVersion ?? []))],
  };
}

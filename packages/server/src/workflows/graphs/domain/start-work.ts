/** Starts the job or the child run of a step, or of one of its items. */
import type { ExpressionContext } from "../../../base/expression/evaluate-expression.ts";
import { readJson, rounded } from "../../../base/json/exact-json.ts";
import { checkWorkName, type SpecProblem } from "../../../base/names.ts";
import { checkTags } from "../../../engine/jobs/domain/check-spec.ts";
import type { EarlierChild, Ended, StartedJob, StartedChild } from "../../runs/domain/decision.ts";
import type { JobAction, RunAction } from "../../definitions/domain/program.ts";
import { StepProblem } from "../../definitions/domain/step-problem.ts";
import { keyOf, stepAddressId, stepAddressOf } from "./keys.ts";
import type { RunDraft } from "./run-draft.ts";
import { asText } from "./run-values.ts";
import { spendKey } from "./spent-keys.ts";

/** An action with its templates filled in. */
export type Work =
  | Pick<StartedJob, "job" | "delayMs" | "onWithdrawn">
  | Omit<StartedChild, "step" | "branch">;

/** @throws StepProblem */
export function startWork(
  run: RunDraft,
  step: number,
  action: JobAction | RunAction,
  context: ExpressionContext,
  { branch, earlier }: { readonly branch?: number; readonly earlier: EarlierChild | undefined },
): void {
  const work = fillWork(run, action, context, run.state.inputs[step]);
  const place = stepAddressOf(run, step, branch);
  const key = run.facts.dialect.isRepairPlain ? undefined : keyOf(run, place);
  if ("job" in work) {
    const onWithdrawn = spendKey(run, place, work.job);
    return sendWork(run, step, branch, onWithdrawn ? { ...work, onWithdrawn } : work, key);
  }
  const found = key !== undefined &&
    work.isDetached !== true && {
      keyed: { key, placeId: stepAddressId(run, place) },
      mayExist: run.state.keys !== undefined,
    };
  sendWork(run, step, branch, { ...work, ...found, ...(earlier && { earlier }) }, undefined);
}

export function sendWork(
  run: RunDraft,
  step: number,
  branch: number | undefined,
  work: Work,
  key: string | undefined,
): void {
  const place = { step: run.packed(step), branch };
  if (!("job" in work))
    return void run.runs.push({ ...place, ...work, ...(key && { keyed: { key } }) });
  const id = key && run.state.jobIds?.[key];
  run.jobs.push({
    ...place,
    job: work.job,
    delayMs: work.delayMs,
    idempotencyKey: key,
    ...(id && { id, isAgain: true }),
    ...(work.onWithdrawn && { onWithdrawn: work.onWithdrawn }),
  });
}

/** The run's state holds them. Further jobs keep only their keys. */
const JOB_IDS_MAX = 1_000;

/** Keeps the id of a job in doubt for the next job with its key. */
export function keepJobId({ state }: RunDraft, key: string, { jobId, isInDoubt }: Ended): void {
  if (isInDoubt !== true || jobId === undefined) return void delete state.jobIds?.[key];
  state.jobIds ??= {};
  if (Object.keys(state.jobIds).length < JOB_IDS_MAX) state.jobIds[key] = jobId;
}

/** @param input a template in place of the action's. @throws StepProblem */
export function fillWork(
  run: RunDraft,
  action: JobAction | RunAction,
  context: ExpressionContext,
  input?: unknown,
): Work {
  const { values, facts } = run;
  const fill = (template: unknown): unknown => values.fill(template, context);
  if (action.kind === "run") {
    const { workflow, isDetached, queues } = action;
    const text = values.write(fill(input === undefined ? action.input : input));
    return { workflow: workflowFrom(workflow, fill), isDetached, queues, input: text };
  }
  const template = input === undefined ? action.job.input : JSON.stringify(input);
  const tags = action.job.tags?.map((tag) => asText(fill(tag)));
  refuse(checkTags(tags));
  values.characters += template.length;
  const job = {
    ...action.job,
    ...(action.optionsFrom !== undefined && facts.dialect.jobOptions(fill(action.optionsFrom))),
    ...(tags && { tags }),
    task: nameFrom("task", action.job.task, fill),
    input: template.includes("${")
      ? values.write(values.fill(readJson(template), context, false))
      : template,
  };
  return { job, delayMs: action.delayMs };
}

type Fill = (template: unknown) => unknown;

function workflowFrom(given: RunAction["workflow"], fill: Fill): StartedChild["workflow"] {
  if ("programHash" in given) return given;
  if ("conductor" in given) return { conductor: fill(given.conductor) };
  return {
    name: nameFrom("workflow", given.name, fill),
    version: versionOf(fill(given.version ?? null)),
  };
}

/** A name that nothing can have would wait for a worker for ever. */
function nameFrom(field: string, template: string, fill: Fill): string {
  if (!template.includes("${")) return template;
  const name = fill(template);
  if (typeof name !== "string") {
    const shown = JSON.stringify(name).slice(0, 100);
    throw new StepProblem("invalid_reference", `${field} must be a name, got ${shown}`);
  }
  refuse(checkWorkName(field, name));
  return name;
}

function versionOf(value: unknown): number | undefined {
  if (value === null) return undefined;
  const version = Number(rounded(value));
  if (Number.isInteger(version) && version > 0) return version;
  const got = JSON.stringify(value);
  throw new StepProblem("invalid_version", `a version of a workflow is a number, got ${got}`);
}

function refuse(problem: SpecProblem | undefined): void {
  if (problem !== undefined) throw new StepProblem("invalid_reference", problem.message);
}

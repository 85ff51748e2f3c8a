/**
 * Starts the job or the child run of a step, or of one of its items: fills in the templates, adds the idempotency key, and puts the work
 * into the draft. Nothing is inserted before the decision is written. Compensations, and the repetition of a step in doubt, use `fillWork`
 * and `sendWork` too: their work is filled in when its undo entry is saved, and sent later.
 */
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
  const address = stepAddressOf(run, step, branch);
  // The jobs of translated workflows get no derived key. Their key is their job id.
  const key = run.facts.dialect.isRepairPlain ? undefined : keyOf(run, address);
  if ("job" in work) {
    const onWithdrawn = spendKey(run, address, work.job);
    return sendWork(run, step, branch, onWithdrawn ? { ...work, onWithdrawn } : work, key);
  }
  // The child derives its idempotency keys from `key`. With the step address, that also lets a reset step find its earlier child again.
  // `mayExist` is an optimisation that saves this lookup in a run without `state.keys`, in which no step can have run before. A detached
  // child is always a new run, with keys from its own id. A derived key would give it the keys of the step's earlier child.
  const found = key !== undefined &&
    work.isDetached !== true && {
      keyed: { key, placeId: stepAddressId(run, address) },
      mayExist: run.state.keys !== undefined,
    };
  sendWork(run, step, branch, { ...work, ...found, ...(earlier && { earlier }) }, undefined);
}

/** Adds work whose templates are filled in to the draft, under the step's current execution. */
export function sendWork(
  run: RunDraft,
  step: number,
  branch: number | undefined,
  work: Work,
  key: string | undefined,
): void {
  const address = { step: run.packed(step), branch };
  if (!("job" in work))
    return void run.runs.push({ ...address, ...work, ...(key && { keyed: { key } }) });
  // If the earlier job under this key is in doubt, it continues under its id: see `keepJobId`.
  const id = key && run.state.jobIds?.[key];
  run.jobs.push({
    ...address,
    job: work.job,
    delayMs: work.delayMs,
    idempotencyKey: key,
    ...(id && { id, isAgain: true }),
    ...(work.onWithdrawn && { onWithdrawn: work.onWithdrawn }),
  });
}

/** Bounds the job ids in the run's state. Further jobs in doubt keep their keys, but get new ids. */
const JOB_IDS_MAX = 1_000;

/**
 * Keeps the id of a job in doubt for the next job with its key. A handler may use the job id as its idempotency key, and would repeat its
 * effect under a new id.
 */
export function keepJobId({ state }: RunDraft, key: string, { jobId, isInDoubt }: Ended): void {
  if (isInDoubt !== true || jobId === undefined) return void delete state.jobIds?.[key];
  state.jobIds ??= {};
  if (Object.keys(state.jobIds).length < JOB_IDS_MAX) state.jobIds[key] = jobId;
}

/** Fills in the templates of an action. @param input the template that a rerun gives instead of the action's input @throws StepProblem */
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
    const isPart = "programHash" in workflow && workflow.name === undefined;
    const own = input === undefined ? action.input : input;
    const text = values.write(
      isPart && input === undefined ? values.fillPartInput(own, context) : fill(own),
    );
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

/** Fills in the name of a task or workflow. An invalid name fails the step, because its job would wait for a worker for ever. */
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

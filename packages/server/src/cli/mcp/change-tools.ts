/** The tools that change work. A change takes only the id of a dry run, so it reaches nothing that the dry run has not shown. */
import { randomUUID } from "node:crypto";

import {
  BatonError,
  type Client,
  type RepairQuestion,
  type RetryDecision,
  type RetryOptions,
  type RetryPlan,
} from "@baton/sdk";
import { ANSWERS, DANGER_TEXTS, DANGERS } from "@baton/sdk/internal";
import { z } from "zod";

import { clientTool, type ClientTool } from "./client-tool.ts";
import { CliError } from "../../base/shell/cli-error.ts";

const REPAIR_NAMES = ["retry_runs", "rerun_step", "restart_runs"] as const;
type RepairName = (typeof REPAIR_NAMES)[number];
const ACTION_NAMES = [...REPAIR_NAMES, "cancel_runs", "redrive_jobs", "cancel_jobs"] as const;
/** As many as one answer shows. */
const TARGETS_MAX = 50;
const STEPS_MAX = 20;
const PLANS_MAX = 100;
const PLAN_MS_MAX = 10 * 60_000;
const REASON = "by baton mcp";

const Decisions = z
  .array(
    z.strictObject({
      runId: z.guid(),
      step: z.string(),
      answer: z.enum(ANSWERS),
      result: z.unknown().optional(),
    }),
  )
  .describe(
    "For a retry, rerun or restart. Only the user knows these answers: ask, and never guess.",
  );

interface Target {
  readonly id: string;
  readonly name?: string;
  readonly state?: string;
  readonly finishedAt?: string | undefined;
  /** Of a job that is a step of a run. */
  readonly runId?: string | undefined;
  /** Why it is left as it is. */
  readonly refusal?: string;
  readonly summary?: string;
  /** The first ones of its repair. */
  readonly steps?: readonly object[];
  readonly questions?: readonly object[];
  readonly questionCount?: number;
  readonly questionsId?: string;
  readonly warnings?: readonly string[];
  readonly repairCount?: number;
}

interface Action {
  /** Those that it applies to. */
  readonly states: readonly string[];
  readonly read: (client: Client, id: string) => Promise<Target>;
  readonly apply: (client: Client, id: string, planned: Target) => Promise<unknown>;
}

interface Plan {
  readonly action: Action;
  readonly targets: readonly Target[];
  readonly expiresAtMs: number;
}

type RepairCall<Result> = (
  client: Client,
  id: string,
  options: RetryOptions,
  step: string,
) => Promise<Result>;

const REPAIRS: Readonly<
  Record<RepairName, { readonly plan: RepairCall<RetryPlan>; readonly repair: RepairCall<void> }>
> = {
  retry_runs: {
    plan: ({ runs }, id, options) => runs.planRetry(id, options),
    repair: ({ runs }, id, options) => runs.retry(id, options),
  },
  rerun_step: {
    plan: ({ runs }, id, options, step) => runs.planRerun(id, step, options),
    repair: ({ runs }, id, options, step) => runs.rerun(id, step, undefined, options),
  },
  restart_runs: {
    plan: ({ runs }, id, options) => runs.planRestart(id, undefined, options),
    repair: ({ runs }, id, options) => runs.restart(id, undefined, options),
  },
};

const ACTIONS: Readonly<Record<Exclude<(typeof ACTION_NAMES)[number], RepairName>, Action>> = {
  cancel_runs: {
    states: ["running"],
    read: readRun,
    apply: (client, id) => client.runs.cancel(id, REASON),
  },
  redrive_jobs: {
    states: ["dead"],
    read: readRedrive,
    apply: (client, id, { repairCount }) => client.redrive(id, { repairCount }),
  },
  cancel_jobs: {
    states: ["waiting", "scheduled", "queued", "running"],
    read: readJob,
    apply: (client, id) => client.job(id).cancel(REASON),
  },
};

function isRepair(name: string): name is RepairName {
  return name in REPAIRS;
}

function repairing(name: RepairName, given: z.infer<typeof Decisions>, step: string): Action {
  const decisionsOf = (id: string): RetryDecision[] =>
    given.flatMap(({ runId, ...one }) => (runId.toLowerCase() === id ? one : []));
  const { plan, repair } = REPAIRS[name];
  const isRetry = name === "retry_runs";
  const states = ["failed", "cancelled", "running", ...(isRetry ? [] : ["succeeded"])];
  return {
    states,
    read: async (client, id) => {
      const run = await readRun(client, id);
      if (!states.includes(run.state ?? "")) return run;
      const planned = await plan(client, id, { decisions: decisionsOf(id) }, step);
      const isAsking = planned.questions.some(
        ({ danger }) => danger === "reused_result" || danger === "not_reached",
      );
      return isRetry && run.state === "running" && !isAsking
        ? { ...run, refusal: "It must be failed or cancelled, or have paused to ask a question." }
        : withPlan(run, planned);
    },
    apply: (client, id, { repairCount, questionsId }) =>
      repair(client, id, { decisions: decisionsOf(id), repairCount, questionsId }, step),
  };
}

/** The redrive of a run's job repairs that run, so the user must see the run's steps, or why the server would refuse. */
async function readRedrive(client: Client, id: string): Promise<Target> {
  const job = await readJob(client, id);
  if (job.state !== "dead") return job;
  if (job.runId === undefined) {
    const { kinds } = await client.countJobs({ jobIds: [id] }, { includeKinds: true });
    const isRepaired = kinds?.some(({ kind }) => kind === "repaired") === true;
    return isRepaired ? { ...job, refusal: "A copy has taken over its work." } : job;
  }
  return client.planRedrive(id).then(
    (plan) => withPlan(job, plan),
    (error: unknown) => ({ ...job, ...refused(id, error) }),
  );
}

function withPlan(target: Target, plan: RetryPlan): Target {
  const { steps, warnings, repairCount, questionsId, questionCount, summary } = plan;
  const isOpen = ({ isRequired, answer }: RepairQuestion): boolean => isRequired && !answer;
  // The open questions come first, so that a user can answer more of them than one plan shows.
  const questions = plan.questions
    .toSorted((a, b) => Number(isOpen(b)) - Number(isOpen(a)))
    .slice(0, STEPS_MAX)
    .map((question) => {
      const danger = DANGERS.find((one) => one === question.danger && isOpen(question));
      return { ...question, ...(danger && DANGER_TEXTS[danger]) };
    });
  const refusal = "It needs the user's decision about each required question that has no answer.";
  return {
    ...target,
    ...{ summary, steps: steps.slice(0, STEPS_MAX), repairCount },
    ...(questionCount > 0 && { questions, questionCount, questionsId }),
    ...(warnings.length > 0 && { warnings }),
    ...(steps.some(({ action }) => action === "decide") && { refusal }),
  };
}

/** The tools share their plans. */
export function changeTools(): readonly ClientTool[] {
  const plans = new Map<string, Plan>();
  const planChange = clientTool({
    name: "plan_change",
    description:
      "Dry run of a retry, rerun, restart, redrive or cancel. Show its questions and its summary to the user before you call apply_change.",
    input: {
      action: z.enum(ACTION_NAMES),
      ids: z.array(z.guid()).min(1).max(TARGETS_MAX),
      step: z.string().optional().describe("For rerun_step."),
      decisions: Decisions.optional(),
    },
    run: async (client, { action: name, ids, step, decisions }) => {
      if ((step !== undefined) !== (name === "rerun_step"))
        throw new CliError(
          "invalid_argument",
          "rerun_step needs a step, and no other action takes one.",
        );
      if (decisions && !isRepair(name))
        throw new CliError("invalid_argument", `Only ${REPAIR_NAMES.join(", ")} take decisions.`);
      const action = isRepair(name) ? repairing(name, decisions ?? [], step ?? "") : ACTIONS[name];
      const unique = new Set(ids.map((id) => id.toLowerCase()));
      const targets = await Promise.all([...unique].map((id) => examine(client, action, id)));
      const planId = randomUUID();
      plans.set(planId, { action, targets, expiresAtMs: Date.now() + PLAN_MS_MAX });
      for (const old of [...plans.keys()].slice(0, -PLANS_MAX)) plans.delete(old);
      return { planId, action: name, targets };
    },
  });
  const applyChange = clientTool({
    name: "apply_change",
    description: "Carries out a plan of plan_change, once and within ten minutes.",
    input: { planId: z.guid() },
    isChange: true,
    run: async (client, { planId }, signal) => {
      const plan = plans.get(planId);
      plans.delete(planId);
      if (plan === undefined || plan.expiresAtMs < Date.now())
        throw new CliError(
          "change_refused",
          "The plan is unknown, used or expired. Call plan_change first.",
        );
      const outcomes = await Promise.all(
        plan.targets.map((one) => change(client, plan.action, one, signal)),
      );
      const changed = outcomes.filter(({ refusal }) => refusal === undefined).map(({ id }) => id);
      return { changed, failed: outcomes.filter(({ refusal }) => refusal !== undefined) };
    },
  });
  return [planChange, applyChange];
}

async function examine(client: Client, { read, states }: Action, id: string): Promise<Target> {
  const target = await read(client, id).catch((error: unknown) => refused(id, error));
  if (target.state === undefined || states.includes(target.state)) return target;
  return { ...target, refusal: `It must be ${states.join(" or ")}.` };
}

async function change(
  client: Client,
  action: Action,
  planned: Target,
  signal: AbortSignal,
): Promise<Target> {
  if (planned.refusal !== undefined) return planned;
  const now = await examine(client, action, planned.id);
  if (now.refusal !== undefined) return now;
  if (now.finishedAt !== planned.finishedAt)
    return { ...now, refusal: "It has run again since the plan." };
  signal.throwIfAborted();
  return action.apply(client, now.id, planned).then(
    () => now,
    (error: unknown) => refused(now.id, error),
  );
}

function refused(id: string, error: unknown): Target {
  if (!(error instanceof BatonError)) throw error;
  return { id, refusal: `${error.code}: ${error.message}` };
}

async function readRun(client: Client, id: string): Promise<Target> {
  const { workflow, state, finishedAt } = await client.runs.get(id, { stepLimit: 1 });
  return { id, name: workflow, state, finishedAt: finishedAt?.toISOString() };
}

async function readJob(client: Client, id: string): Promise<Target> {
  const { task, state, runId, finishedAt } = await client.getJob(id);
  return { id, name: task, state, runId, finishedAt: finishedAt?.toISOString() };
}

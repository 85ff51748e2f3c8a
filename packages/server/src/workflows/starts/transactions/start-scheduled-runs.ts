/**
 * Lets schedules start runs. A schedule knows only jobs, and may not import workflows. So it hands over the job of a tick, and if the job's
 * task names a workflow, this file starts a run with the job's id instead.
 */
import { AppError, invalidWorkflow } from "../../../base/errors.ts";
import type { Transaction } from "../../../db/transaction.ts";
import { workflowOf, type RunOptions } from "../../../engine/jobs/domain/job-target.ts";
import { mergeEffects } from "../../../engine/jobs/transactions/effects.ts";
import type { OwnedJob, OwnedWork } from "../../../engine/jobs/transactions/job-owner.ts";
import { inputRefusal } from "../../runs/domain/input-refusal.ts";
import { checkWorkflow } from "../../definitions/domain/check-workflow.ts";
import { impliedSchemaOf } from "../../definitions/domain/program.ts";
import { limitOfRun } from "../../definitions/domain/run-limit.ts";
import { resumeTimer, timerInsert } from "../../runs/store/timer.ts";
import { workflowFind } from "../../definitions/store/workflow.ts";
import { storeProgram } from "../../definitions/transactions/keep-program.ts";
import type { RunDependencies, RunStart } from "../../runs/transactions/run-dependencies.ts";
import { startLimitedRuns, type LimitedStart } from "./start-limited-runs.ts";
import { runMapping } from "../../../engine/deployments/domain/templates.ts";

/**
 * How schedules start, wake and cancel the work of their ticks. `insertJobs` throws the AppError of a run that is refused, which the
 * schedule records as the reason why the tick was skipped.
 */
export function withScheduledRuns(dependencies: RunDependencies): OwnedWork {
  const { insertJobs } = dependencies;
  return {
    insertJobs: async (tx, jobs) => {
      if (jobs.every(({ spec }) => workflowOf(spec) === undefined)) return insertJobs(tx, jobs);
      const plain = jobs.filter(({ spec }) => workflowOf(spec) === undefined);
      const runs = [...(await runsOf(tx, dependencies, jobs)).values()].map((run) => {
        if (run instanceof AppError) throw run;
        return run;
      });
      // The runs come before the plain jobs, because limit keys are locked before any job is inserted.
      const started = await startLimitedRuns(tx, dependencies, runs);
      if (plain.length === 0) return started;
      return mergeEffects([started, await insertJobs(tx, plain)]);
    },
    refusals: async (tx, jobs) => {
      const runs = [...(await runsOf(tx, dependencies, jobs))];
      return new Map(
        runs.flatMap(([id, run]) => (run instanceof AppError ? [[id, run.message]] : [])),
      );
    },
    // The caller has locked the schedule, and runs are locked before schedules. So a run is woken or cancelled by a timer, without its
    // lock.
    wakeRun: (tx, runId) => timerInsert(tx, [resumeTimer(runId, "resumed")]),
    cancelRuns: async (tx, runIds) => {
      await timerInsert(
        tx,
        runIds.map((runId) => ({ runId, step: 0, what: "cancel" })),
      );
    },
  };
}

/** For each job whose task is a workflow, by the job's id: the validated run, or the reason why it cannot start. */
async function runsOf(
  tx: Transaction,
  dependencies: RunDependencies,
  jobs: readonly OwnedJob[],
): Promise<ReadonlyMap<string, LimitedStart | AppError>> {
  const runs = new Map<string, LimitedStart | AppError>();
  const starts: RunStart[] = [];
  const mappings = new Map(jobs.map(({ id, spec }) => [id, spec.mapping]));
  for (const job of jobs) {
    const name = workflowOf(job.spec);
    if (name === undefined) continue;
    const start = await startOf(tx, job, name);
    if (start instanceof AppError) runs.set(job.id, start);
    else starts.push(start);
  }
  const programs = await dependencies.programs.read(tx, [
    ...new Set(starts.map((s) => s.programId)),
  ]);
  for (const [namespaceId, own] of Map.groupBy(starts, (start) => start.namespaceId)) {
    const inputs = await dependencies.checkInputs(
      namespaceId,
      own.map((start) => ({ ...start, schema: impliedSchemaOf(programs.get(start.programId)) })),
    );
    for (const [index, start] of own.entries()) {
      const program = programs.get(start.programId);
      const input = inputRefusal(program, start.workflow, start) ?? inputs[index] ?? start.input;
      if (input instanceof AppError) runs.set(start.id, input);
      else {
        const { limit, whenFull = "wait" } =
          (program && limitOfRun(program, start.workflow, input)) ?? {};
        const mapping = runMapping(mappings.get(start.id), input);
        runs.set(start.id, { start: { ...start, input, limit, mapping }, whenFull });
      }
    }
  }
  return runs;
}

async function startOf(
  tx: Transaction,
  { id, namespaceId, owner, spec, run }: OwnedJob,
  name: string,
): Promise<RunStart | AppError> {
  const workflow = await programOf(tx, namespaceId, name, run);
  if (workflow instanceof AppError) return workflow;
  return {
    id,
    namespaceId,
    programId: workflow.program_id,
    workflow: name,
    workflowVersion: workflow.version,
    input: spec.input,
    scheduleId: owner?.id,
    correlationId: run?.correlationId,
    jobDefaults: run?.jobDefaults,
    given: run?.given,
    tags: spec.tags,
    traceParent: spec.traceParent,
  };
}

async function programOf(
  tx: Transaction,
  namespaceId: number,
  name: string,
  { definition, version }: RunOptions = {},
): Promise<{ readonly program_id: number; readonly version?: number } | AppError> {
  if (definition !== undefined) {
    const checked = checkWorkflow(definition);
    if (checked.kind === "problems") return invalidWorkflow(checked.problems);
    return { program_id: await storeProgram(tx, checked.definition) };
  }
  const found = await workflowFind(tx, namespaceId, name, version);
  const wanted = version === undefined ? "" : ` with version ${version}`;
  return (
    found ?? new AppError("workflow_not_found", `Workflow ${name}${wanted} not found.`, { name })
  );
}

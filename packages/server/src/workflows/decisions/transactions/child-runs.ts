/**
 * Starts the child runs that a decision asks for, and the `onFailure` run that follows a failed one. All three deciders use it: for the
 * steps and items of a graph, the calls of a durable function, and the sub-workflows of an interpreted run.
 *
 * After a repair, a step may have an earlier child. The step then continues that child instead of starting a new one, because only the
 * earlier child knows which of its steps have had their effects. New children are only collected here. `writeRuns` inserts them, and a
 * timer that is due at once gives each its first decision.
 */
import { AppError, invalidWorkflow } from "../../../base/errors.ts";
import { templateInput } from "../../../base/expression/template-input.ts";
import { newJobId } from "../../../base/job-id.ts";
import { isJsonObject, readJson } from "../../../base/json/exact-json.ts";
import { fingerprintOf } from "../../../base/json/fingerprints.ts";
import { RUN_DEPTH_MAX, RUN_DESCENDANTS_MAX } from "../../../base/limits.ts";
import type { Transaction } from "../../../db/transaction.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import { hasOnlyDoubts } from "../../graphs/domain/compensate.ts";
import { trackKeys } from "../../graphs/domain/keys.ts";
import type { Ended, RunEnd, StartedChild } from "../../runs/domain/decision.ts";
import { inputRefusal } from "../../runs/domain/input-refusal.ts";
import { impliedSchemaOf, type Program } from "../../definitions/domain/program.ts";
import { limitOfRun } from "../../definitions/domain/run-limit.ts";
import { initialState, writeState, type RunState } from "../../runs/domain/run-state.ts";
import {
  runAdopt,
  runChildrenAt,
  runIsRevisited,
  runChildrenOfSteps,
  runDescendantCount,
  runRequeue,
  runStartRead,
  runsWaitingInTree,
  type AddressedChildRow,
} from "../../runs/store/run-tree.ts";
import { repairedRunRead } from "../../runs/store/repaired-run.ts";
import { runReceivedCopy } from "../../runs/store/run-value.ts";
import * as store from "../../runs/store/run.ts";
import { resumeTimer, timerDeleteCancels } from "../../runs/store/timer.ts";
import {
  programFind,
  workflowProgram,
  type WorkflowProgram,
} from "../../definitions/store/workflow.ts";
import { storeProgram } from "../../definitions/transactions/keep-program.ts";
import type { Children, RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { resubscribeRuns } from "../../subscriptions/transactions/subscribe-runs.ts";

interface Problem {
  readonly error: JobError;
}

/** A cache for one transaction: a fork can start thousands of runs of one workflow. */
interface Lookups {
  readonly programs: Map<string, FoundProgram | Problem>;
  /** The number of descendants of each root run, including those that this transaction starts. */
  readonly descendants: Map<string, number>;
}

const lookups = new WeakMap<Transaction, Lookups>();

function lookupsOf(tx: Transaction): Lookups {
  const known = lookups.get(tx) ?? { programs: new Map(), descendants: new Map() };
  lookups.set(tx, known);
  return known;
}

/**
 * Starts or continues the child runs of a decision, and adds what must be written to `children`.
 *
 * @returns `ended` events for the steps that need not wait: their child cannot start, has succeeded already, or is detached
 */
export async function startChildren(
  tx: Transaction,
  dependencies: RunDependencies,
  row: store.RunRow,
  runs: readonly StartedChild[],
  children: Children,
): Promise<readonly Ended[]> {
  const ends: Ended[] = [];
  const fail = ({ step, branch }: StartedChild, error: JobError): void => {
    ends.push({ kind: "ended", step, branch, state: "dead", error });
  };
  const found: (readonly [StartedChild, FoundProgram])[] = [];
  const earlierChildren = await childrenByAddress(tx, row, runs);
  const earlierChildOf = ({ keyed }: StartedChild) => earlierChildren.get(keyed?.placeId ?? "");
  const wanted = runs.map((run) => repeating(run, earlierChildOf(run)));
  for (const run of await continueChildren(tx, dependencies, row, wanted, children, ends)) {
    // If retention has deleted a child that must be continued, the step fails. A new child would repeat the effects of the deleted one.
    const program =
      run.earlier?.isRequired === true ? GONE : await reserveChild(tx, dependencies, row, run);
    if ("error" in program) fail(run, program.error);
    else found.push([run, program]);
  }
  const inputs = await checkedInputs(dependencies, row, found);
  for (const [index, [run, program]] of found.entries()) {
    const input = inputs[index] ?? run.input;
    if (input instanceof AppError) {
      fail(run, { code: input.code, message: input.message });
      continue;
    }
    // An earlier child at this step address was not continued, as when its step was undone and has a new key. The new child gets a copy of
    // the signals that the earlier one had received: their senders will not send them again, so it would wait for ever.
    const undone = earlierChildOf(run);
    const hasReceived = undone?.program_id === program.program_id;
    const id = addChild(row, { ...run, input, hasReceived }, program, children);
    if (hasReceived) await runReceivedCopy(tx, undone.id, id);
    const { step, branch, isDetached = false } = run;
    if (isDetached)
      ends.push({
        kind: "ended",
        step,
        branch,
        state: "succeeded",
        result: JSON.stringify({ runId: id }),
      });
  }
  return ends;
}

/** By step address, the latest earlier child of each graph step that may have been reset. */
async function childrenByAddress(
  tx: Transaction,
  row: store.RunRow,
  runs: readonly StartedChild[],
): Promise<ReadonlyMap<string, AddressedChildRow>> {
  // `mayExist` is set once the parent has reset or undone any step. Until then each step runs for the first time, and needs no lookup.
  // `keyed.placeId` is the step address. A child with `isRequired` is found by `continueChildren`, and must not be repeated instead.
  const addresses = runs.flatMap(({ mayExist, earlier, keyed, branch = 0 }) =>
    mayExist === true && earlier?.isRequired !== true ? { branch, id: keyed?.placeId ?? "" } : [],
  );
  const rows = addresses.length === 0 ? [] : await runChildrenAt(tx, row.id, addresses);
  return new Map(rows.map((child) => [child.place_id, child]));
}

/**
 * Makes a reset step repeat its earlier child, if the step has kept its idempotency key and names the same workflow. Only that child knows
 * which of its steps it has undone. A new child would run those steps under their old keys, and a provider would ignore them.
 */
function repeating(run: StartedChild, child: AddressedChildRow | undefined): StartedChild {
  if (child === undefined || child.key !== run.keyed?.key || "conductor" in run.workflow)
    return run;
  if (child.workflow !== (run.workflow.name ?? "")) return run;
  return { ...run, earlier: { childId: child.id, order: "repeated", isRequired: false } };
}

const GONE: Problem = {
  error: {
    code: "child_run_gone",
    message:
      "Its child run was deleted, so it cannot be continued. Rerun the step to start a new one.",
  },
};

/**
 * Connects steps to their earlier children again. `earlier.order` is the parent's command: `continued` retries the child, `repeated` runs
 * it again from its start, and `undone` runs its compensations. A live child is adopted: its end will go to the new execution of the step.
 * A finished child is reopened, and gets the command through a timer. A child that has succeeded and is only continued adds its result to
 * `ends`.
 *
 * @returns the runs that have no earlier child, or whose earlier child was deleted
 */
async function continueChildren(
  tx: Transaction,
  dependencies: RunDependencies,
  row: store.RunRow,
  runs: readonly StartedChild[],
  { adopted, timers }: Children,
  ends: Ended[],
): Promise<readonly StartedChild[]> {
  if (runs.every(({ earlier }) => earlier === undefined)) return runs;
  const steps = runs.flatMap(({ earlier }) => (earlier && "step" in earlier ? earlier.step : []));
  const branches = runs.map(({ branch = 0 }) => branch);
  const rows =
    steps.length === 0 ? [] : await runChildrenOfSteps(tx, row.id, [...new Set(steps)], branches);
  const ids = new Map(rows.map((one) => [`${one.parent_step} ${one.parent_branch ?? 0}`, one.id]));
  const isContinued = async (run: StartedChild): Promise<boolean> => {
    const { step, branch, earlier } = run;
    const id =
      earlier && ("step" in earlier ? ids.get(`${earlier.step} ${branch ?? 0}`) : earlier.childId);
    if (earlier === undefined || id === undefined) return false;
    const input =
      earlier.order === "repeated" ? await changedInput(tx, dependencies, row, run, id) : undefined;
    if (input instanceof AppError) {
      const error = { code: input.code, message: input.message };
      ends.push({ kind: "ended", step, branch, childId: id, state: "dead", error });
      return true;
    }
    // A repeat without a new input only has to finish what the child has left, so it becomes a retry.
    const order = earlier.order === "repeated" && input === undefined ? "continued" : earlier.order;
    const send = async (): Promise<void> => {
      if (input !== undefined) await store.runStartSet(tx, id, { input, correlationId: undefined });
      // The reset of the step may have sent the child a cancel that has not fired yet. That cancel would stop the repetition.
      if (order === "repeated") await timerDeleteCancels(tx, id);
      if ("name" in run.workflow && run.workflow.name)
        await resubscribeRuns(tx, dependencies, [id]);
      timers.push(resumeTimer(id, order));
    };
    // The child may be live, because an operator has retried it directly. It may even have succeeded since, which the next lookup finds.
    if (await runAdopt(tx, id, step, branch)) {
      adopted.push({ id, step, branch });
      if (order === "repeated") await send();
      // The parent waits for this child's tree again, which can close a cycle of limits. A woken run looks for one (end-deadlocks.ts).
      for (const runId of await runsWaitingInTree(tx, id))
        timers.push({ runId, step: 0, what: "start" });
      return true;
    }
    const [end] = await store.runEndRead(tx, [id]);
    // A retry has nothing to do in a child that has succeeded, so the step takes its result, unless an operator has said that one of the
    // child's effects is gone. For the other orders, such a child is reopened too. Otherwise it would never run with its new input, or never
    // undo its steps.
    if (order === "continued" && end?.outcome === "succeeded" && !(await runIsRevisited(tx, id))) {
      ends.push(childEnded(step, branch, id, end));
      return true;
    }
    await store.runReopen(tx, row.namespace_id, id);
    if (!(await runAdopt(tx, id, step, branch))) return false;
    // The child gave up its permit when it ended. It waits for a new one, or it would exceed the limit of its workflow.
    await runRequeue(tx, id);
    await send();
    return true;
  };
  const continued = await Promise.all(runs.map(isContinued));
  return runs.filter((_run, index) => continued[index] !== true);
}

/**
 * The validated input for a child that is repeated, or the reason why that input is invalid.
 *
 * @returns undefined if the child is gone, or if it has that input already and so only needs a retry
 */
async function changedInput(
  tx: Transaction,
  dependencies: RunDependencies,
  row: store.RunRow,
  run: StartedChild,
  childId: string,
): Promise<string | AppError | undefined> {
  const [child] = await runStartRead(tx, childId);
  if (child === undefined) return undefined;
  const program = await dependencies.programs.get(tx, child.program_id);
  const [input = run.input] = await checkedInputs(dependencies, row, [
    [run, { name: child.workflow, program }],
  ]);
  if (typeof input !== "string") return input;
  const stored = program.isFunction === true ? await repairedRunRead(tx, childId) : undefined;
  const { firstGeneration = 1, firstInput } = stored?.state.function ?? {};
  const hasContinued = stored !== undefined && stored.generation > firstGeneration;
  const before = hasContinued ? firstInput : fingerprintOf(child.input);
  // A child that has continued as new before schema 0300 has not kept its first input. A failure would leave no way to finish it.
  if (before === undefined || before === fingerprintOf(input)) return undefined;
  // `continueAsNew` has replaced the child's input. With its parent's input, it would repeat the effects of its earlier generations, and
  // without it, it would finish the work for the old input.
  return hasContinued
    ? new AppError(
        "change_refused",
        `The child run ${childId} has continued as new, so it cannot take another input. Rerun the step to start a new child run.`,
      )
    : input;
}

/**
 * The run event that reports the end of a child to its parent's step.
 *
 * @param end absent if the child was deleted, which counts as a failure
 */
export function childEnded(
  step: number,
  branch: number | undefined,
  childId: string | undefined,
  end: store.RunEndRow | undefined,
): Ended {
  const { outcome = "failed", output, error } = end ?? {};
  const state = outcome === "failed" ? "dead" : outcome;
  return {
    kind: "ended",
    step,
    branch,
    childId,
    state,
    hasOnlyDoubts: hasOnlyDoubts(end?.notices ?? {}, error?.code),
    result: output ?? undefined,
    error: error ?? undefined,
  };
}

/** Finds the program of a new child, and counts the child for its root run. The bound stops workflows that start each other without end. */
async function reserveChild(
  tx: Transaction,
  dependencies: RunDependencies,
  row: store.RunRow,
  run: StartedChild,
): Promise<FoundProgram | Problem> {
  const { descendants } = lookupsOf(tx);
  const rootId = rootOf(row);
  const count = descendants.get(rootId) ?? (await runDescendantCount(tx, rootId));
  descendants.set(rootId, count);
  if (count >= RUN_DESCENDANTS_MAX) {
    const message = `A run and its descendants can start at most ${RUN_DESCENDANTS_MAX} runs.`;
    return { error: { code: "run_too_wide", message } };
  }
  const found = await programFor(tx, dependencies, row, run.workflow);
  if (!("error" in found)) descendants.set(rootId, count + 1);
  return found;
}

export function rootOf({ id, state }: store.RunRow): string {
  return state.rootId ?? id;
}

/**
 * Validates the inputs of children, and fills in the defaults of their schemas.
 *
 * @returns an input or an error for each child; an empty list if no child has a schema or a refusal
 */
async function checkedInputs(
  dependencies: RunDependencies,
  row: store.RunRow,
  found: readonly (readonly [StartedChild, Pick<FoundProgram, "name" | "program">])[],
): Promise<readonly (string | AppError)[]> {
  const refusals = found.map(([{ input }, { name, program }]) =>
    inputRefusal(program, name, { input }),
  );
  if (
    found.every(([, { program }], at) => (refusals[at] ?? impliedSchemaOf(program)) === undefined)
  )
    return [];
  const given = found.map(([{ input }, { name, program }]) => ({
    workflow: name,
    schema: impliedSchemaOf(program),
    input,
  }));
  const checked = await dependencies
    .checkInputs(row.namespace_id, given)
    .catch((error: unknown) => {
      if (!(error instanceof AppError)) throw error;
      // The validation has failed as a whole. Only the children that needed it fail with that error.
      return given.map(({ schema, input }) => (schema === undefined ? input : error));
    });
  return checked.map((one, at) => refusals[at] ?? one);
}

/** Adds a new child and its start timer to `children`. @returns the id of the child */
function addChild(
  row: store.RunRow,
  {
    step,
    branch,
    input,
    queues,
    isDetached,
    own,
    keyed,
    hasReceived,
  }: Omit<StartedChild, "workflow"> & { readonly hasReceived?: boolean },
  { program, program_id: programId, name, version }: FoundProgram,
  { started, timers }: Children,
): string {
  const id = newJobId(row.now_ms);
  const { traceParent, jobDefaults: defaults, ownerId = row.id } = row.state;
  const jobDefaults = queues ? { ...defaults, queues } : defaults;
  const startedBy =
    row.is_tagged === true || row.state.startedBy !== undefined ? row.id : undefined;
  const inherited = {
    traceParent,
    startedBy,
    jobDefaults,
    rootId: rootOf(row),
    shares: row.state.shares,
    ...own,
    ...keyed,
    ...(program.isPart === true && { ownerId }),
  };
  const state = initialState(program, inherited);
  // The child looks for copied signals only if its state says that it has value rows and that its steps may have run before.
  if (hasReceived === true) Object.assign(state, { hasRows: true, keys: trackKeys(state) });
  // A step could not react to a refusal by the limit. So a child always waits for room, whatever `whenFull` says.
  const limit = limitOfRun(program, name, input)?.limit;
  started.push({
    ...{
      id,
      namespaceId: row.namespace_id,
      programId,
      workflow: name,
      workflowVersion: version,
      input,
      limit,
    },
    state: writeState(state),
    startedBy,
    // The limit is checked when the start timer fires, so this transaction need not lock the child's limit key.
    isWaiting: limit !== undefined,
    parent: isDetached === true ? undefined : { id: row.id, step, branch },
    depth: row.depth + 1,
    correlationId: own?.correlationId ?? row.correlation_id ?? undefined,
    tags: undefined,
  });
  timers.push({ runId: id, step: 0, what: "start" });
  return id;
}

/** Adds the run that follows a failed one to `children`, if its program names a workflow for that, and notes it in `state`. */
export async function startFollower(
  tx: Transaction,
  dependencies: RunDependencies,
  row: store.RunRow,
  { onFailure, onFailureInput, onFailureCompute }: Program,
  { state: outcome, error }: RunEnd,
  { children, state }: { readonly children: Children; readonly state: RunState },
): Promise<void> {
  // With `onFailureCompute`, a job starts the failure workflow instead: see `jobsOf` in write-runs.ts.
  if (onFailure === undefined || onFailureCompute !== undefined || outcome !== "failed") return;
  const found = await programFor(tx, dependencies, row, { name: onFailure, version: undefined });
  // The name was checked when the definition was saved. If that workflow was deleted since, the run still has to end.
  if ("error" in found) return;
  const given = readJson(await store.runInput(tx, row));
  const names = { run: { id: row.id }, error: error ?? null };
  const added = templateInput(onFailureInput ?? {}, names, {
    isPlainData: true,
    isAbsentNull: true,
  });
  const input =
    onFailureInput === undefined
      ? { runId: row.id, error, input: given }
      : Object.assign(
          {},
          isJsonObject(given) ? given : { input: given },
          added.kind === "input" ? added.input : {},
        );
  state.followerId = addChild(
    row,
    { step: 0, branch: undefined, input: JSON.stringify(input), isDetached: true },
    found,
    children,
  );
}

type FoundProgram = Pick<WorkflowProgram, "program_id" | "name"> & {
  readonly version: number | undefined;
  readonly program: Program;
};

async function programFor(
  tx: Transaction,
  dependencies: RunDependencies,
  row: store.RunRow,
  workflow: StartedChild["workflow"],
): Promise<FoundProgram | Problem> {
  if (row.depth >= RUN_DEPTH_MAX) {
    const message = `Child workflows can be nested at most ${RUN_DEPTH_MAX} deep.`;
    return { error: { code: "run_too_deep", message } };
  }
  const { programs } = lookupsOf(tx);
  const key = JSON.stringify([row.namespace_id, workflow]);
  const known = programs.get(key);
  if (known !== undefined) return known;
  const stored = await findProgram(tx, dependencies, row.namespace_id, workflow);
  if ("error" in stored) {
    programs.set(key, stored);
    return stored;
  }
  const program = await dependencies.programs.get(tx, stored.program_id);
  // The program of a translated definition is not cached: it was just inserted, and a rollback to a savepoint may remove it again.
  if (!("conductor" in workflow)) programs.set(key, { ...stored, program });
  return { ...stored, program };
}

async function findProgram(
  tx: Transaction,
  { translateChild }: RunDependencies,
  namespaceId: number,
  workflow: StartedChild["workflow"],
): Promise<Omit<FoundProgram, "program"> | Problem> {
  if ("conductor" in workflow) {
    try {
      const child = translateChild(workflow.conductor);
      if (child.kind === "problems") throw invalidWorkflow(child.problems);
      const name = child.isBranch ? "" : child.definition.name;
      return { program_id: await storeProgram(tx, child.definition), name, version: undefined };
    } catch (error) {
      if (!(error instanceof AppError) || error.code !== "invalid_workflow") throw error;
      return { error: { code: error.code, message: error.message } };
    }
  }
  // PostgreSQL rejects text with NUL, so the lookup would fail the transaction instead of only this step.
  if (workflow.name?.includes("\0") === true) return notFound(JSON.stringify(workflow.name));
  if ("programHash" in workflow) {
    const { programHash, name = "" } = workflow;
    const id = await programFind(tx, programHash);
    return id === undefined
      ? notFound(name === "" ? programHash : name)
      : { program_id: id, name, version: undefined };
  }
  const found = await workflowProgram(tx, namespaceId, workflow.name, workflow.version);
  return found ?? notFound(workflow.name);
}

function notFound(name: string): Problem {
  return { error: { code: "workflow_not_found", message: `Workflow ${name} does not exist.` } };
}

/** The child runs that a decision starts or continues, and the run that follows a failed one. */
import { AppError, invalidWorkflow } from "../../../base/errors.ts";
import { templateInput } from "../../../base/expression/template-input.ts";
import { newJobId } from "../../../base/job-id.ts";
import { isJsonObject, isSameJson, readJson } from "../../../base/json/exact-json.ts";
import { comparable } from "../../../base/json/fingerprints.ts";
import { RUN_DEPTH_MAX, RUN_DESCENDANTS_MAX } from "../../../base/limits.ts";
import type { Transaction } from "../../../db/transaction.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import { hasOnlyDoubts } from "../../graphs/domain/compensate.ts";
import { trackKeys } from "../../graphs/domain/keys.ts";
import type { Ended, RunEnd, StartedChild } from "../../runs/domain/decision.ts";
import { opaqueRefusal } from "../../runs/domain/opaque-input.ts";
import { impliedSchemaOf, type Program } from "../../definitions/domain/program.ts";
import { limitOfRun } from "../../definitions/domain/run-limit.ts";
import { initialState, writeState } from "../../runs/domain/run-state.ts";
import {
  runAdopt,
  runChildrenAt,
  runChildrenOfSteps,
  runDescendantCount,
  runRequeue,
  runStartRead,
  type AddressedChildRow,
} from "../../runs/store/run-tree.ts";
import { runReceivedCopy } from "../../runs/store/run-value.ts";
import * as store from "../../runs/store/run.ts";
import { resumeTimer, timerDeleteCancels } from "../../runs/store/timer.ts";
import {
  programFind,
  workflowProgram,
  type WorkflowProgram,
} from "../../definitions/store/workflow.ts";
import { keepProgram } from "../../definitions/transactions/keep-program.ts";
import type { Children, RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { resubscribeRuns } from "../../subscriptions/transactions/subscribe-runs.ts";

interface Problem {
  readonly error: JobError;
}

/** What a transaction has looked up: a fork can start thousands of runs of one workflow. */
interface Lookups {
  readonly programs: Map<string, FoundProgram | Problem>;
  /** By root run, with those that this transaction starts. */
  readonly descendants: Map<string, number>;
}

const lookups = new WeakMap<Transaction, Lookups>();

function lookupsOf(tx: Transaction): Lookups {
  const known = lookups.get(tx) ?? { programs: new Map(), descendants: new Map() };
  lookups.set(tx, known);
  return known;
}

/** Adds to `children`. @returns the ends of those that are over at once, or need not be waited for */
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
  const placed = await placedChildren(tx, row, runs);
  const placedAt = ({ keyed }: StartedChild) => placed.get(keyed?.placeId ?? "");
  const wanted = runs.map((run) => repeating(run, placedAt(run)));
  for (const run of await continueChildren(tx, dependencies, row, wanted, children, ends)) {
    const program =
      run.earlier?.isRequired === true ? GONE : await admit(tx, dependencies, row, run);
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
    // Its step was undone, so it has new keys. But no signal is sent twice.
    const undone = placedAt(run);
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

/** By place, the latest child of the steps of a graph that were reset. */
async function placedChildren(
  tx: Transaction,
  row: store.RunRow,
  runs: readonly StartedChild[],
): Promise<ReadonlyMap<string, AddressedChildRow>> {
  const places = runs.flatMap(({ mayExist, earlier, keyed, branch = 0 }) =>
    mayExist === true && earlier?.isRequired !== true ? { branch, id: keyed?.placeId ?? "" } : [],
  );
  const rows = places.length === 0 ? [] : await runChildrenAt(tx, row.id, places);
  return new Map(rows.map((child) => [child.place_id, child]));
}

/** Only the earlier child knows which of its steps it has undone, so a step that has kept its key keeps its child. */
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

/** @returns the runs that have no earlier child */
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
    const order = earlier.order === "repeated" && input === undefined ? "continued" : earlier.order;
    const send = async (): Promise<void> => {
      if (input !== undefined) await store.runStartSet(tx, id, { input, correlationId: undefined });
      if (order === "repeated") await timerDeleteCancels(tx, id);
      if ("name" in run.workflow && run.workflow.name)
        await resubscribeRuns(tx, dependencies, [id]);
      timers.push(resumeTimer(id, order));
    };
    // An operator may have retried it, and it may have succeeded since.
    if (await runAdopt(tx, id, step, branch)) {
      adopted.push({ id, step, branch });
      if (order === "repeated") await send();
      return true;
    }
    const [end] = await store.runEndRead(tx, [id]);
    if (order === "continued" && end?.outcome === "succeeded") {
      ends.push(childEnded(step, branch, id, end));
      return true;
    }
    await store.runReopen(tx, row.namespace_id, id);
    if (!(await runAdopt(tx, id, step, branch))) return false;
    await runRequeue(tx, id);
    await send();
    return true;
  };
  const continued = await Promise.all(runs.map(isContinued));
  return runs.filter((_run, index) => continued[index] !== true);
}

/** The checked input of a child that is repeated. Undefined: it has that input already, or is gone. */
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
  if (run.keyed !== undefined && dependencies.deciderOf({}, program).isResetWithParent)
    return input;
  if (typeof input !== "string") return input;
  const isSame = isSameJson(readJson(comparable(input)), readJson(comparable(child.input)));
  return isSame ? undefined : input;
}

/** @param end absent: the child is gone */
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

/** The program of a child that is within the bounds of its tree. */
async function admit(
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

async function checkedInputs(
  dependencies: RunDependencies,
  row: store.RunRow,
  found: readonly (readonly [StartedChild, Pick<FoundProgram, "name" | "program">])[],
): Promise<readonly (string | AppError)[]> {
  const refusals = found.map(([{ input }, { name, program }]) =>
    opaqueRefusal(program, name, input),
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
      return given.map(({ schema, input }) => (schema === undefined ? input : error));
    });
  return checked.map((one, at) => refusals[at] ?? one);
}

/** @returns its id */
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
  const inherited = {
    traceParent,
    jobDefaults,
    rootId: rootOf(row),
    ...own,
    ...keyed,
    ...(program.isPart === true && { ownerId }),
  };
  const state = initialState(program, inherited);
  if (hasReceived === true) Object.assign(state, { hasRows: true, keys: trackKeys(state) });
  // A step has no answer to a refusal: its run waits, whatever else the limit says.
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
    // Until its timer wakes it and finds room.
    isWaiting: limit !== undefined,
    parent: isDetached === true ? undefined : { id: row.id, step, branch },
    depth: row.depth + 1,
    correlationId: own?.correlationId ?? row.correlation_id ?? undefined,
    tags: undefined,
  });
  timers.push({ runId: id, step: 0, what: "start" });
  return id;
}

/** Adds the run that follows a failed one to `children`, if its program names a workflow for that. */
export async function startFollower(
  tx: Transaction,
  dependencies: RunDependencies,
  row: store.RunRow,
  { onFailure, onFailureInput, onFailureCompute }: Program,
  { state, error }: RunEnd,
  children: Children,
): Promise<void> {
  if (onFailure === undefined || onFailureCompute !== undefined || state !== "failed") return;
  const found = await programFor(tx, dependencies, row, { name: onFailure, version: undefined });
  // Checked when the workflow was put; one that is gone by now cannot be started.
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
  addChild(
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
  // A translation is inserted, and may be rolled back to a savepoint.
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
      return { program_id: await keepProgram(tx, child.definition), name, version: undefined };
    } catch (error) {
      if (!(error instanceof AppError) || error.code !== "invalid_workflow") throw error;
      return { error: { code: error.code, message: error.message } };
    }
  }
  // The database cannot even compare such a name.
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

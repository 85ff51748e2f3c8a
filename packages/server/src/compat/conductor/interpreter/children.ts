/** The executions that SUB_WORKFLOW and START_WORKFLOW start. */
import { rounded } from "../../../base/json/exact-json.ts";
import { checkWorkName } from "../../../base/names.ts";
import { checkRunOptions } from "../../../engine/jobs/domain/check-spec.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import type { WorkAddress } from "../../../workflows/interpreters/domain/interpreter.ts";
import type { ChildEnd } from "../../../workflows/runs/domain/run-state.ts";
import { SYSTEM_METADATA } from "../domain/added-input.ts";
import { ConductorWorkflow, type ConductorTask } from "../domain/definition.ts";
import { childQueues } from "../domain/domains.ts";
import { CANCELLATIONS, FAILURE_WORKFLOW, TIMEOUTS } from "../domain/failure.ts";
import { looseText, memberOf } from "../domain/references.ts";
import { shownWorkflow } from "../domain/shown-definition.ts";
import { asObject, parseJson } from "../domain/system-output.ts";
import { Failure, type Execution, type Given } from "./execution.ts";
import { asPayload, resolve } from "./resolve.ts";
import { sealOf } from "./secrets.ts";
import type { Payload } from "./task-list.ts";
import { shownReference, type Status, type Task } from "./task.ts";
import { refuseUnsupportedWorkflow } from "./unsupported.ts";

export interface StartRequest {
  readonly name: unknown;
  readonly version?: unknown;
  readonly definition?: unknown;
  readonly input: object;
  readonly priority?: unknown;
  readonly taskToDomain?: unknown;
  readonly correlationId?: unknown;
  /** Absent: nothing waits for it. */
  readonly parent?: Task;
}

const PRIORITY_MAX = 99;

/** Pins the latest versions of the sub-workflows, so that a deployment does not change a running execution. */
export async function pinVersions({ host, memo, known }: Execution): Promise<void> {
  const names = known.tasks.values().flatMap(({ subWorkflowParam: given }) => {
    const isLatest = given && (given.version ?? given.workflowDefinition ?? null) === null;
    return isLatest && typeof given.name === "string" ? [given.name] : [];
  });
  const versions: (readonly [string, number])[] = [];
  for (const name of new Set(names)) {
    const version = checkWorkName("name", name) ? undefined : await host.latestVersion(name);
    if (version !== undefined) versions.push([name, version]);
  }
  memo.versions = versions.length === 0 ? undefined : versions;
}

/** The input of a SUB_WORKFLOW task, which says what it starts. @throws Failure */
export async function childInput(
  execution: Execution,
  { fork }: Pick<Task, "fork">,
  { name, subWorkflowParam: parameters }: ConductorTask,
  workflowInput: Payload,
): Promise<Payload> {
  if (!parameters)
    throw new Failure(`Task ${name} is defined as sub-workflow and is missing subWorkflowParams.`);
  const { workflowDefinition: inline, ...others } = parameters;
  const isReference = typeof inline === "string";
  const given = await resolve(execution, isReference ? parameters : others, {
    isForeign: fork !== undefined,
  });
  if (isReference) await refuseUnsupportedWorkflow(execution, given["workflowDefinition"]);
  const parsed = isReference ? undefined : ConductorWorkflow.safeParse(inline).data;
  const definition =
    (isReference ? given["workflowDefinition"] : parsed && shownWorkflow(parsed)) ?? inline ?? null;
  const pinned = fork ? undefined : new Map(execution.memo.versions).get(looseText(others.name));
  return {
    subWorkflowName: given["name"] ?? name,
    subWorkflowVersion: definition === null ? (given["version"] ?? pinned ?? null) : null,
    subWorkflowDefinition: definition,
    subWorkflowTaskToDomain: given["taskToDomain"] ?? null,
    priority: given["priority"] ?? null,
    idempotencyKey: given["idempotencyKey"] ?? null,
    idempotencyStrategy: given["idempotencyStrategy"] ?? null,
    workflowInput,
  };
}

export async function startSubWorkflow(execution: Execution, task: Task): Promise<void> {
  const given = await execution.tasks.input(task);
  const { isLegacy } = execution.memo;
  const definition = given["subWorkflowDefinition"] ?? undefined;
  const own = asPayload(given["workflowInput"]);
  const version = given["subWorkflowVersion"];
  const name = memberOf(definition, ["name"]) ?? given["subWorkflowName"];
  // Conductor gives a child without parameters the whole input of its task.
  const input = Object.keys(own).length > 0 || isLegacy ? own : given;
  const priority = isLegacy ? execution.priority : given["priority"];
  const marks = definition &&
    !isLegacy && {
      [SYSTEM_METADATA]: { ...asPayload(input[SYSTEM_METADATA]), dynamic: true },
    };
  const started = await startExecution(execution, execution.placeOf(task), {
    ...{ name, version, definition, input: Object.assign({}, input, marks), parent: task },
    ...{ priority, taskToDomain: given["subWorkflowTaskToDomain"] },
  });
  if ("code" in started) return execution.end(task, { status: "FAILED", reason: started.message });
  const title = `${looseText(name)}.${started.version ?? looseText(memberOf(definition, ["version"]) ?? 1)}`;
  execution.change(
    task,
    {
      status: "IN_PROGRESS",
      startMs: execution.host.nowMs,
      reason: undefined,
      child: { id: started.id, title },
    },
    {
      ...(version === null &&
        !definition && { input: { ...given, subWorkflowVersion: started.version } }),
      output: { subWorkflowId: started.id },
    },
  );
}

export async function startWorkflow(execution: Execution, task: Task): Promise<void> {
  const given = (await execution.tasks.input(task))["startWorkflow"] ?? undefined;
  if (given === undefined) {
    return execution.end(task, {
      status: "FAILED",
      reason: "Missing 'startWorkflow' in input data.",
    });
  }
  const { name, workflowDef: definition, input, taskToDomain, ...others } = asPayload(given);
  await refuseUnsupportedWorkflow(execution, definition);
  const hasDomains = Object.keys(asPayload(taskToDomain)).length > 0;
  const { version, priority, correlationId } = others;
  const started = await startExecution(execution, execution.placeOf(task), {
    ...{ name, version, definition, priority, correlationId, input: asPayload(input) },
    ...(hasDomains && { taskToDomain }),
  });
  if ("code" in started) execution.end(task, { status: "FAILED", reason: started.message });
  else execution.end(task, { status: "COMPLETED", output: { workflowId: started.id } });
}

export async function startExecution(
  execution: Execution,
  place: WorkAddress,
  request: StartRequest,
): Promise<{ readonly id: string; readonly version: number | undefined } | JobError> {
  const { host } = execution;
  const { name, definition, parent } = request;
  const input = JSON.stringify(request.input);
  if (Buffer.byteLength(input) > host.payloadBytesMax) {
    return {
      code: "payload_too_large",
      message: `The input of a workflow can have at most ${host.payloadBytesMax} bytes.`,
    };
  }
  const correlationId =
    typeof request.correlationId === "string" && request.correlationId.trim() !== ""
      ? request.correlationId
      : undefined;
  const problem = checkRunOptions({ correlationId });
  if (problem !== undefined) return { code: "invalid_argument", message: problem.message };
  const domains = Object.entries(asPayload(request.taskToDomain ?? execution.taskToDomain));
  const taskToDomain = Object.fromEntries(domains.map(([task, names]) => [task, looseText(names)]));
  const tests = new Map(Object.entries(execution.given.test?.subWorkflowTestRequest ?? {}));
  const given: Given = {
    ...(domains.length > 0 && { taskToDomain }),
    parentTaskId: parent && execution.idOf(parent),
    isParentLegacy: parent && execution.memo.isLegacy,
    parentRules: parent && execution.memo.rules,
    seal: sealOf(execution),
    hasNoSecrets: definition ? execution.given.hasNoSecrets : undefined,
    test:
      execution.given.test &&
      ((parent && (tests.get(shownReference(parent)) ?? tests.get(parent.reference))) ?? {}),
  };
  const priority = Math.min(wholeNumber(request.priority) ?? 0, PRIORITY_MAX);
  return host.startRun(place, {
    workflow: definition
      ? { conductor: definition }
      : { name: looseText(name), version: wholeNumber(request.version) },
    input,
    isDetached: parent === undefined,
    own: {
      given,
      correlationId,
      jobDefaults: { ...(priority > 0 && { priority }), ...childQueues(taskToDomain) },
    },
  });
}

export function childEnded(
  execution: Execution,
  task: Task,
  { state, result, error }: ChildEnd,
): void {
  const { id, title } = task.child ?? {};
  const { [FAILURE_WORKFLOW]: _follower, ...own } = asPayload(asObject(parseJson(result)));
  const output = { ...own, subWorkflowId: id };
  if (state === "succeeded") return execution.end(task, { status: "COMPLETED", output });
  const reason = `Sub workflow ${title}/${id} failure reason: ${error?.message}`;
  execution.end(task, { status: statusOf(state, error), reason, output });
}

function statusOf(state: ChildEnd["state"], error: JobError | undefined): Status {
  if (state === "cancelled" || CANCELLATIONS.has(error?.code)) return "CANCELED";
  return TIMEOUTS.has(error?.code) ? "TIMED_OUT" : "FAILED";
}

/** From 1 on; also as a text. */
function wholeNumber(value: unknown): number | undefined {
  const number = Number(typeof value === "string" ? value : (rounded(value) ?? 0));
  return Number.isInteger(number) && number > 0 && number < 2 ** 31 ? number : undefined;
}

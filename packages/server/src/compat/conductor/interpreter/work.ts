/** Starts the work of scheduled tasks, and takes its results. */
import { checkName, checkWorkName } from "../../../base/names.ts";
import { mayNameSecrets } from "../../../base/secret-text.ts";
import { isDoubt } from "../../../engine/jobs/domain/at-most-once.ts";
import { DEFAULT_QUEUE, EVENT_TASK } from "../../../engine/jobs/domain/new-job.ts";
import type { JobTarget } from "../../../engine/jobs/domain/job-target.ts";
import { handed } from "../../../workflows/graphs/domain/wait.ts";
import type { Ended } from "../../../workflows/runs/domain/decision.ts";
import { StepProblem } from "../../../workflows/definitions/domain/step-problem.ts";
import type { ConductorTask } from "../domain/definition.ts";
import { queueOf } from "../domain/domains.ts";
import { TIMEOUTS } from "../domain/failure.ts";
import { kafkaCall } from "../domain/published.ts";
import { looseText, memberOf } from "../domain/references.ts";
import { outputSoFar, reportedReason } from "../domain/reported.ts";
import { systemCall, systemEnd, type SystemJob } from "../domain/system-call.ts";
import { asObject, parseJson } from "../domain/system-output.ts";
import { attemptsOf, limitedMs, responseSecondsOf } from "../domain/task-definition.ts";
import { waitEnd } from "../domain/wait-time.ts";
import { childEnded, startSubWorkflow, startWorkflow } from "./children.ts";
import { NATIVE, type Execution, type TaskEnd } from "./execution.ts";
import { refuseInput } from "./schemas.ts";
import { scriptEnded, startSystemJob } from "./scripts.ts";
import { jobInput } from "./secrets.ts";
import { shownType } from "./show-task.ts";
import type { Payload } from "./task-list.ts";
import { hasEnded, isOperator, isScript, shownReference, type Status, type Task } from "./task.ts";
import { checkTask, watchTime } from "./timeouts.ts";

/** What Conductor shows for a WAIT without an end. */
const FOR_EVER_SECONDS = 2 ** 31 - 1;
const MOCKED: readonly Status[] = ["COMPLETED", "FAILED", "FAILED_WITH_TERMINAL_ERROR"];

/** Whether a task still needs `startWork`. */
export function isUnstarted(task: Task): boolean {
  return !hasEnded(task) && !isOperator(task.type) && task.hasWork !== true;
}

/** @returns whether the task has ended */
export async function startWork(execution: Execution, task: Task): Promise<boolean> {
  const { host } = execution;
  const isDelayed = (task.notBeforeMs ?? 0) > host.nowMs && execution.given.test === undefined;
  const isOwn = ["SUB_WORKFLOW", "START_WORKFLOW", "WAIT"].includes(task.type);
  if (isDelayed && isOwn) {
    host.wakeAt(task.notBeforeMs ?? 0);
    return false;
  }
  execution.change(task, { hasWork: true });
  if (await refuseInput(execution, task)) return true;
  if (mock(execution, task)) return hasEnded(task);
  const definition = await execution.definitionOf(task);
  const delayMs = isDelayed ? (task.notBeforeMs ?? 0) - host.nowMs : undefined;
  if (task.isPolled === true) await startPolled(execution, task, definition, delayMs);
  else if (task.type === "SUB_WORKFLOW") await startSubWorkflow(execution, task);
  else if (task.type === "START_WORKFLOW") await startWorkflow(execution, task);
  else if (task.type === "WAIT" || task.type === "HUMAN") await startWait(execution, task);
  else
    await startCall(
      execution,
      task,
      isScript(task.type) || task.type === "EVENT" ? undefined : delayMs,
    );
  if (!hasEnded(task)) watchTime(execution, task, await execution.policyOf(task, definition));
  return hasEnded(task);
}

async function startPolled(
  execution: Execution,
  task: Task,
  definition: ConductorTask,
  delayMs: number | undefined,
): Promise<void> {
  const { host } = execution;
  const name = shownType(task);
  const domain = await domainOf(execution, name);
  const input = jobInput(execution, await execution.tasks.input(task));
  const problem = checkWorkName("name", name) ?? checkName("taskToDomain", domain ?? DEFAULT_QUEUE);
  const reason = problem?.message ?? sizeProblem(execution, input);
  if (reason !== undefined)
    return execution.end(task, { status: "FAILED_WITH_TERMINAL_ERROR", reason });
  const policy = await execution.policyOf(task, definition);
  const responseSeconds = responseSecondsOf(policy);
  const { retryCount } = definition;
  const options: Partial<JobTarget> =
    policy === NATIVE
      ? { maxAttempts: typeof retryCount === "number" ? attemptsOf(retryCount) : undefined }
      : { ...ONE_ATTEMPT, heartbeatTimeoutMs: limitedMs(responseSeconds) };
  const job = { ...options, task: name, input, queue: domain, priority: task.priority };
  const tags =
    task.fork && checkName("tag", task.reference) === undefined ? [task.reference] : undefined;
  const jobId = host.startJob(execution.placeOf(task), { ...job, tags }, delayMs);
  execution.change(task, {
    jobId,
    isInDoubt: undefined,
    responseSeconds,
    hasSecrets: mayNameSecrets(input) || undefined,
    domain: domain === DEFAULT_QUEUE ? undefined : domain,
  });
}

/** Retries are tasks, and timeouts.ts watches the time. A worker that polls cannot be told to stop. */
const ONE_ATTEMPT = {
  maxAttempts: 1,
  attemptTimeoutMs: 0,
  queueTimeoutMs: 0,
  deadlineMs: 0,
  cancelGraceMs: 0,
};

function sizeProblem({ host }: Execution, input: string): string | undefined {
  const bytes = Buffer.byteLength(input);
  if (bytes <= host.payloadBytesMax) return undefined;
  return `The input has ${bytes} bytes. The limit is ${host.payloadBytesMax}.`;
}

/** Of several domains the first one counts that has a worker, else the last one. */
async function domainOf(
  { taskToDomain, host }: Execution,
  name: string,
): Promise<string | undefined> {
  const domains = memberOf(taskToDomain, [name]) ?? taskToDomain["*"];
  if (typeof domains !== "string" || domains.trim() === "") return undefined;
  const queues = domains.split(",").map(queueOf);
  for (const queue of queues.slice(0, -1)) {
    const isName = queue !== DEFAULT_QUEUE && checkName("queue", queue) === undefined;
    if (isName && checkWorkName("name", name) === undefined && (await host.isServed(name, queue)))
      return queue;
  }
  return queues.at(-1);
}

async function startCall(
  execution: Execution,
  task: Task,
  delayMs: number | undefined,
): Promise<void> {
  const input = await execution.tasks.input(task);
  const call = callOf(execution, task, input);
  if ("status" in call) return execution.end(task, call);
  const reason = sizeProblem(execution, JSON.stringify(call.input));
  if (reason !== undefined)
    return execution.end(task, { status: "FAILED_WITH_TERMINAL_ERROR", reason });
  const jobId = startSystemJob(execution, execution.placeOf(task), call, delayMs);
  if (task.type !== "EVENT") return execution.change(task, { jobId });
  const startMs = execution.host.nowMs;
  execution.change(
    task,
    { jobId, startMs, status: "IN_PROGRESS" },
    { output: asObject(call.input) },
  );
}

function callOf(execution: Execution, task: Task, input: Payload): SystemJob | TaskEnd {
  const { type } = task;
  if (isScript(type) || type === "HTTP") {
    const call = systemCall(type, input);
    return execution.legacy && "task" in call ? execution.legacy.call(type, input) : call;
  }
  if (type === "KAFKA_PUBLISH") return kafkaCall(input);
  const { id, workflow, correlationId = null } = execution.host.run;
  const sink = looseText(input["sink"]);
  const own = sink === "conductor" ? shownReference(task) : /^conductor:(.*)$/s.exec(sink)?.[1];
  const event = {
    ...input,
    ...{ workflowInstanceId: id, workflowType: workflow, workflowVersion: execution.version },
    ...{ correlationId, taskToDomain: execution.taskToDomain },
    event_produced: own === undefined ? sink : `conductor:${workflow}:${own}`,
  };
  return { task: EVENT_TASK, input: event };
}

async function startWait(execution: Execution, task: Task): Promise<void> {
  const { host } = execution;
  execution.change(task, { status: "IN_PROGRESS", startMs: task.startMs ?? host.nowMs });
  const signal = handed(host, task.reference);
  if (signal !== undefined)
    return execution.end(task, { status: "COMPLETED", output: asObject(signal.payload) });
  if (task.type === "HUMAN") return;
  const { duration, until } = await execution.tasks.input(task);
  const given = Object.entries({ duration, until }).filter(
    ([, value]) => looseText(value ?? "").trim() !== "",
  );
  if (given.length === 0) return execution.change(task, { callbackSeconds: FOR_EVER_SECONDS });
  const dueMs =
    given.length > 1
      ? "Both 'duration' and 'until' specified. Please provide only one input"
      : endOf(Object.fromEntries(given), host.nowMs);
  if (typeof dueMs === "string")
    return execution.end(task, { status: "FAILED_WITH_TERMINAL_ERROR", reason: dueMs });
  const callbackSeconds = Math.max(0, Math.round((dueMs - host.nowMs) / 1_000));
  execution.change(task, { dueMs: task.dueMs ?? dueMs, callbackSeconds });
}

/** @returns the reason, if there is none */
function endOf(given: Payload, nowMs: number): number | string {
  try {
    return Date.parse(waitEnd(given, nowMs));
  } catch (error) {
    if (error instanceof StepProblem) return error.message;
    throw error;
  }
}

/** In a test, no worker gets a task, also if it has no mock. @returns whether that is all of its work */
function mock(execution: Execution, task: Task): boolean {
  const { given, memo, host } = execution;
  if (given.test === undefined || task.type === "SUB_WORKFLOW") return false;
  const mocks = new Map(Object.entries(given.test.taskRefToMockOutput ?? {}));
  // A mock whose name has no iteration number applies to all iterations of a loop.
  const name = mocks.has(shownReference(task)) ? shownReference(task) : task.reference;
  const used = new Map(Object.entries(memo.mocked ?? {}));
  const list = mocks.get(name) ?? [];
  const found =
    list[used.get(name) ?? 0] ?? (name === shownReference(task) ? undefined : list.at(-1));
  const status = MOCKED.find((one) => one === found?.status);
  if (found === undefined || status === undefined) return task.isPolled === true;
  memo.mocked = Object.fromEntries(used.set(name, (used.get(name) ?? 0) + 1));
  task.startMs = host.nowMs;
  execution.end(task, { status, output: found.output ?? {} });
  return true;
}

/** Takes the end of a job or a child run. That of an earlier attempt changes nothing. */
export async function workEnded(execution: Execution, ended: Ended): Promise<void> {
  const task = execution.tasks.ofWork(ended.jobId ?? ended.childId ?? "");
  if (task === undefined) return void scriptEnded(execution, ended);
  if (ended.isAtMostOnce === true) execution.change(task, { isInDoubt: isDoubt(ended.error) });
  if (
    ended.error?.code === "heartbeat_timed_out" &&
    task.checkMs !== undefined &&
    !hasEnded(task)
  ) {
    // Its other timeouts come first, if they are over too.
    await checkTask(
      execution,
      task,
      (await execution.host.jobs([task.jobId ?? ""])).get(task.jobId ?? ""),
    );
  }
  if (hasEnded(task)) return;
  if (task.child !== undefined) return childEnded(execution, task, ended);
  const end =
    task.isPolled === true
      ? await polledEnd(execution, task, ended)
      : callEnd(execution, task, ended);
  const isAsync =
    !task.isPolled &&
    end.status === "COMPLETED" &&
    (await execution.tasks.input(task))["asyncComplete"] === true;
  if (isAsync && !isScript(task.type)) {
    execution.change(
      task,
      { status: "IN_PROGRESS", isCalled: true },
      end.output && { output: end.output },
    );
    return;
  }
  if (task.isPolled === true) task.callbackSeconds = undefined;
  execution.end(task, end);
}

function callEnd({ memo }: Execution, { type }: Task, { state, result, error }: Ended): TaskEnd {
  if (state === "cancelled") return { status: "CANCELED" };
  if (isScript(type) || type === "HTTP") {
    return systemEnd(
      type,
      error === undefined || state === "succeeded"
        ? { result: parseJson(result) ?? null }
        : { error },
      memo.isLegacy,
    );
  }
  if (state !== "succeeded") return { status: "FAILED", reason: error?.message };
  return { status: "COMPLETED", ...(type !== "EVENT" && { output: asObject(parseJson(result)) }) };
}

async function polledEnd(
  execution: Execution,
  task: Task,
  { state, result, error }: Ended,
): Promise<TaskEnd> {
  if (state === "succeeded") return { status: "COMPLETED", output: asObject(parseJson(result)) };
  const code = state === "cancelled" ? "CANCELED" : error?.code;
  const reason = error && reportedReason(error);
  // An attempt that failed has no result: its output is kept with its error.
  const given =
    error?.stack?.startsWith("{") === true ? asObject(parseJson(error.stack)) : undefined;
  if (code === "FAILED" || code === "FAILED_WITH_TERMINAL_ERROR")
    return { status: code, reason, output: given };
  // The worker has not ended it, so it keeps what it had.
  const { jobId = "" } = task;
  const output = outputSoFar((await execution.host.jobs([jobId])).get(jobId));
  if (code === "CANCELED") return { status: code, reason, output: given ?? output };
  if (code === "heartbeat_timed_out" && task.responseSeconds) {
    const names = `the taskId: ${execution.idOf(task)} with Task Definition: ${task.name}`;
    return {
      status: "TIMED_OUT",
      reason: `responseTimeout: ${task.responseSeconds} exceeded for ${names}`,
      output,
    };
  }
  if (TIMEOUTS.has(code)) return { status: "TIMED_OUT", reason, output };
  const isFatal = (await execution.host.jobEnd(jobId))?.isFatal === true;
  return { status: isFatal ? "FAILED_WITH_TERMINAL_ERROR" : "FAILED", reason, output };
}

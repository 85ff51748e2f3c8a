/**
 * Runs Conductor's definitions as Conductor does: an execution is a list of tasks, one for each attempt, from which each decision
 * finds what follows. Tasks of workers are jobs. test/compat/conductor/differential compares it with the real server.
 */
import { buffer, remember } from "../../../workflows/graphs/domain/wait.ts";
import {
  RefusedChange,
  type RunEvent,
  type RunEnd,
} from "../../../workflows/runs/domain/decision.ts";
import type { RunHost } from "../../../workflows/interpreters/domain/interpreter.ts";
import { unpackStep, isOutline } from "../../../workflows/definitions/domain/program.ts";
import { StepProblem } from "../../../workflows/definitions/domain/step-problem.ts";
import { knownDefinition } from "../domain/known-definition.ts";
import { asObject } from "../domain/system-output.ts";
import { advance } from "./advance.ts";
import { pinVersions } from "./children.ts";
import { carryOut, endFromOutside, isCommand } from "./commands.ts";
import { Execution, Failure, readMemo, RULES, type InterpreterOptions } from "./execution.ts";
import { finish, runEndOf } from "./finish.ts";
import { announce, announceTasks } from "./listeners.ts";
import { childReopened, rerun, restart, retry } from "./repairs.ts";
import { asPayload, resolve } from "./resolve.ts";
import { refuseOutputs, schemaProblem } from "./schemas.ts";
import { skip } from "./skips.ts";
import { keyOf } from "./task-list.ts";
import { hasEnded, hasFailed, isNamed, SIGNALLED } from "./task.ts";
import { setAlarm } from "./timeouts.ts";
import { workEnded } from "./work.ts";

export async function decide(
  host: RunHost,
  events: readonly RunEvent[],
  options: InterpreterOptions,
): Promise<RunEnd | undefined> {
  const known = knownDefinition(host.program.origin);
  if (known === undefined) throw new Error(`run ${host.run.id} has no definition of Conductor`);
  const execution = new Execution(host, known, options);
  const { memo } = execution;
  const isStarted = host.state.isStarted === true;
  try {
    if (isStarted && memo.count === 0 && events.some(({ kind }) => kind !== "cancelled"))
      await begin(execution);
    // Work that has ended is recorded first, so that a cancel in the same decision does not drop its result.
    const ordered = [
      ...events.filter(({ kind }) => kind === "ended"),
      ...events.filter(({ kind }) => kind !== "ended"),
    ];
    for (const happening of ordered) {
      await take(execution, happening);
      await refuseOutputs(execution);
    }
    if (isStarted && memo.status === undefined) {
      await notePause(execution);
      await checkInput(execution);
      await advance(execution);
    }
  } catch (error) {
    if (!(error instanceof Failure || error instanceof StepProblem)) throw error;
    const { status = "FAILED", task } = error instanceof Failure ? error : {};
    await finish(execution, { status, reason: error.message, failure: { task } });
  }
  if (isStarted && memo.status === undefined) setAlarm(execution);
  await announceTasks(execution);
  host.memo = memo;
  return runEndOf(execution);
}

/** Once for each execution. The definition's `inputTemplate` fills missing input fields. */
async function begin(execution: Execution): Promise<void> {
  const { host, memo, tasks, given } = execution;
  if (memo.isBegun === true) return;
  memo.isBegun = true;
  // A definition that was registered after the upgrade has the present rules.
  const isOld = host.run.version === undefined || !isOutline(host.program);
  if (isOld && (given.isParentLegacy ?? (await host.hasTranslatedParent()))) memo.isLegacy = true;
  else {
    memo.rules = given.parentTaskId === undefined ? RULES : given.parentRules;
    await pinVersions(execution);
  }
  const defaults = Object.entries(memo.isLegacy ? {} : (tasks.workflow.inputTemplate ?? {}));
  const input = defaults.length === 0 ? {} : asPayload(await execution.input());
  const lacking = defaults.filter(([name]) => !Object.hasOwn(input, name));
  if (lacking.length > 0) {
    await host.replaceStart({
      input: JSON.stringify({ ...input, ...Object.fromEntries(lacking) }),
      correlationId: undefined,
    });
  }
  await announce(execution, "STARTED");
}

/**
 * The engine refuses a start whose input does not fit the program's schema. But the program lacks a schema that is in the registry, and
 * that of an inline sub-workflow. Those are checked before the first task, also after a restart or a retry.
 *
 * @throws Failure
 */
async function checkInput(execution: Execution): Promise<void> {
  const { host, memo, tasks } = execution;
  const isAtStart = memo.due.some((path) => keyOf(path) === keyOf([0]));
  if (!isAtStart || host.program.inputSchema !== undefined) return;
  const problem = await schemaProblem(execution, tasks.workflow, "input", () => execution.input());
  if (problem !== undefined) throw new Failure(problem);
}

async function notePause(execution: Execution): Promise<void> {
  const { memo, host } = execution;
  if ((memo.isPaused === true) === host.run.isPaused) return;
  memo.isPaused = host.run.isPaused || undefined;
  if (!host.run.isPaused) memo.retriedMs = host.nowMs;
  await announce(execution, host.run.isPaused ? "PAUSED" : "RESUMED");
}

/** @throws RefusedChange, UnchangedRun, Failure */
async function take(execution: Execution, happening: RunEvent): Promise<void> {
  const { memo, tasks } = execution;
  switch (happening.kind) {
    case "ended":
      return workEnded(execution, happening);
    case "signalled":
      return signalled(execution, happening);
    case "commanded":
      return isCommand(happening.command) ? carryOut(execution, happening.command) : undefined;
    case "cancelled":
      if (memo.status !== undefined && happening.isForced !== undefined) return;
      return finish(execution, {
        status: "TERMINATED",
        reason: await reasonOf(execution, happening),
      });
    case "broken":
      execution.brokenCode = happening.error.code;
      return finish(execution, {
        status: "FAILED",
        reason: happening.error.message,
        failure: { task: undefined },
      });
    case "restarted":
      if (happening.isLatest === true) {
        memo.rules = RULES;
        await pinVersions(execution);
      }
      return restart(execution, "RESTARTED");
    case "repeated":
      return restart(execution, "RESTARTED");
    case "resolved":
      throw new RefusedChange("An execution of Conductor has no unresolved steps.");
    case "retried":
      return retry(execution);
    case "continued":
      // Its parent hears of the same end again.
      return retry(execution).catch((error: unknown) => {
        if (!(error instanceof RefusedChange)) throw error;
      });
    case "redriven": {
      const task = tasks.numbered(unpackStep(happening.step).execution);
      if (task !== undefined && task.child?.id === happening.childId) {
        if (task.child !== undefined) return childReopened(execution, task, happening.failure);
        if (hasFailed(task) && task.isRetried !== true) return retry(execution, task);
      }
      throw new RefusedChange("The execution has gone on without this attempt.");
    }
    case "rerun": {
      const task = tasks.named(referenceOf(execution, happening.step));
      if (task === undefined) throw new RefusedChange("The task has not run yet.");
      const { input } = happening;
      return rerun(
        execution,
        task,
        input === undefined ? undefined : await resolve(execution, asPayload(input)),
      );
    }
    case "skipped":
      return skip(execution, referenceOf(execution, happening.step));
    case "started":
    case "woken":
    case "resumed":
    case "due":
    case "handed":
    case "checkpointed":
    case "undone":
  }
}

function referenceOf({ known, host }: Execution, step: number): string {
  return known.tasks.get(host.program.steps[step]?.name ?? "")?.taskReferenceName ?? "";
}

/** A signal ends the task of its name, now or when that comes. */
function signalled(
  execution: Execution,
  { signal, payload, id, error }: Extract<RunEvent, { readonly kind: "signalled" }>,
): void {
  const { host, tasks } = execution;
  if (id !== undefined && host.state.signalIds.includes(id)) return;
  remember(host, id);
  const task = tasks.open
    .values()
    .find((one) => SIGNALLED.has(one.type) && !hasEnded(one) && isNamed(one, signal));
  if (task === undefined) return error === undefined ? buffer(host, signal, payload) : undefined;
  const failure = (["FAILED_WITH_TERMINAL_ERROR", "CANCELED"] as const).find(
    (status) => status === error?.code,
  );
  const status = error === undefined ? "COMPLETED" : (failure ?? "FAILED");
  task.callbackSeconds = undefined;
  endFromOutside(execution, task, { status, reason: error?.message, output: asObject(payload) });
}

async function reasonOf(
  { host }: Execution,
  { reason, isForced }: Extract<RunEvent, { readonly kind: "cancelled" }>,
): Promise<string | undefined> {
  const parent = isForced === undefined ? undefined : await host.parentMemo();
  if (parent === undefined) return reason;
  const { status, reason: own } = readMemo(parent);
  return `Parent workflow has been terminated with ${own ? `reason: ${own}` : `status ${status ?? "RUNNING"}`}`;
}

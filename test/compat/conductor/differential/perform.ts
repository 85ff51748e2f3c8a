/** Actions as requests. */
import { setTimeout as sleep } from "node:timers/promises";

import { fieldsOf, isFields, listOf, textOf, type Fields } from "./json.ts";
import { normalise } from "./normalise.ts";
import { SHORT_SECONDS, type Action, type Scenario } from "./scenario.ts";
import type { Response, Session } from "./session.ts";
import { taskOf, type State } from "./state.ts";

const WORKER = "worker-1";
const POLL_MS_MAX = (SHORT_SECONDS + 3) * 1000;

/** @returns status codes, and what was polled or read; bodies of errors are not compared */
export async function perform(
  session: Session,
  scenario: Scenario,
  state: State,
  action: Action,
): Promise<Fields> {
  const status = async (method: string, path: string, body?: unknown): Promise<Fields> => ({
    status: (await session.call(method, path, body)).status,
  });
  const execution = "execution" in action ? `/workflow/${session.idOf(action.execution)}` : "";
  const taskPath = (key: string): string => `/tasks/${encodeURIComponent(session.idOf(key))}`;
  const update = (key: string, result: Fields): Promise<Fields> =>
    status("POST", "/tasks", {
      workflowInstanceId: session.idOf(taskOf(state, key).execution),
      taskId: session.idOf(key),
      workerId: WORKER,
      ...result,
    });
  switch (action.kind) {
    case "start":
      return start(session, scenario);
    case "poll": {
      const polled = await poll(session, taskOf(state, action.task).fields, action.count);
      return { polled, ...(action.result && (await update(action.task, action.result))) };
    }
    case "update":
      return update(action.task, action.result);
    case "updateByReference": {
      const task = taskOf(state, action.task);
      const reference = textOf(task.fields["referenceTaskName"]);
      const path = `/tasks/${session.idOf(task.execution)}/${reference}/${action.status}`;
      return status("POST", path, action.output);
    }
    case "log": {
      const added = await status("POST", `${taskPath(action.task)}/log`, "a line");
      const lines = await session.call("GET", `${taskPath(action.task)}/log`);
      const logs = listOf(lines.body).map((line) => normalise(fieldsOf(line)));
      return { ...added, readStatus: lines.status, logs: session.named(logs) };
    }
    case "read": {
      const response = await session.call("GET", taskPath(action.task));
      return { status: response.status, task: taskIn(session, response) ?? null };
    }
    case "retry":
      return status("POST", `${execution}/retry?resumeSubworkflowTasks=${action.resumesChildren}`);
    case "rerun":
      return status("POST", `${execution}/rerun`, {
        ...action.request,
        ...(action.task !== undefined && { reRunFromTaskId: session.idOf(action.task) }),
      });
    case "skip":
      // Without its body, which Conductor ignores and Baton keeps as the task's input and output.
      return status("PUT", `${execution}/skiptask/${action.reference}`);
    case "restart":
      return status("POST", `${execution}/restart`);
    case "pause":
    case "resume":
      return status("PUT", `${execution}/${action.kind}`);
    case "terminate":
      return status("DELETE", `${execution}?reason=stopped`);
  }
}

async function start(session: Session, scenario: Scenario): Promise<Fields> {
  const { taskDefinitions, workflowDefinitions } = scenario;
  const registrations = [
    ...(taskDefinitions.length > 0 ? [["/metadata/taskdefs", taskDefinitions] as const] : []),
    ...workflowDefinitions.map((definition) => ["/metadata/workflow", definition] as const),
  ];
  for (const [path, body] of registrations) {
    const response = await session.call("POST", path, body);
    if (response.status !== 200) return { refused: path, status: response.status };
  }
  const { status, body } = await session.call("POST", "/workflow", scenario.start);
  if (status === 200) session.begin(textOf(body));
  return { status };
}

/** @returns the tasks by their names, since tasks of parallel children are queued in any order */
async function poll(session: Session, like: Fields, count: number): Promise<Fields> {
  const domain = textOf(like["domain"]);
  const query = `workerid=${WORKER}${domain === "" ? "" : `&domain=${domain}`}`;
  const polled: Record<string, Fields> = {};
  const deadline = Date.now() + POLL_MS_MAX;
  do {
    const response = await session.call("GET", `/tasks/poll/${textOf(like["taskType"])}?${query}`);
    const task = taskIn(session, response);
    if (task === undefined) await sleep(50);
    else polled[textOf(task["taskId"]).slice(1, -1)] = task;
  } while (Object.keys(polled).length < count && Date.now() < deadline);
  return polled;
}

function taskIn(session: Session, { status, body }: Response): Fields | undefined {
  return status === 200 && isFields(body) ? fieldsOf(session.named(normalise(body))) : undefined;
}

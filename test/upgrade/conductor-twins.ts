/** Runs each case twice. The release finishes one execution, and leaves its twin to today's server, which must give the same. */
import assert from "node:assert/strict";
import { text as readText } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

import { ADMIN_KEY, eventually, listen, type Site, type Work } from "./upgrade.ts";

export interface TwinCase {
  /** The upgrade comes while the one with the reference `halt` is open, here or in a child. `$CASE` is the name of the case. */
  readonly tasks: readonly object[];
  /** Other members of the definition. */
  readonly more?: object;
  readonly children?: readonly object[];
  readonly taskDefs?: readonly object[];
  /** Other members of the start request. */
  readonly start?: object;
  /** Each is done once, when `halt` is open: before the upgrade, and after it. */
  readonly before?: (site: Site, halt: Task) => Promise<unknown>;
  readonly after?: (site: Site, halt: Task) => Promise<unknown>;
  /** @default COMPLETED */
  readonly status?: string;
}

export interface Task {
  readonly taskId: string;
  readonly taskType: string;
  readonly workflowInstanceId: string;
  readonly referenceTaskName: string;
  readonly status: string;
  readonly inputData: object;
  readonly outputData: object;
  readonly subWorkflowId?: string;
}

interface Execution {
  readonly status: string;
  readonly output: unknown;
  readonly tasks: readonly Task[];
}

export const typed = (type: string, name: string, inputParameters = {}, more = {}): object => ({
  ...{ name, taskReferenceName: name, type, inputParameters },
  ...more,
});
/** Its worker answers with its input, and with a failure if that has `fails`. */
export const work = (reference: string, input = {}, more = {}): object =>
  typed("SIMPLE", reference, input, { name: "$CASE-work", ...more });

/** Lets the release finish one execution of each case. @returns what starts their twins, and halts them */
export async function finishFirstTwins(
  site: Site,
  cases: Readonly<Record<string, TwinCase>>,
): Promise<() => Promise<readonly Work[]>> {
  const leaves = await Promise.all(
    Object.entries(cases).map(([title, one]) => finishFirst(site, title, one)),
  );
  return () => Promise.all(leaves.map((leave) => leave()));
}

async function finishFirst(site: Site, title: string, one: TwinCase): Promise<() => Promise<Work>> {
  const name = `twin-${title.replaceAll(/\W+/g, "-")}`;
  const named = (value: object): object =>
    JSON.parse(JSON.stringify(value).replaceAll("$CASE", name));
  const definitions = named([...(one.children ?? []), { name, tasks: one.tasks, ...one.more }]);
  const register = async (): Promise<void> => {
    const bulk = JSON.parse(await api(site, "metadata/workflow", definitions, "PUT"));
    assert.deepEqual(bulk.bulkErrorResults, {});
  };
  const start = (): Promise<string> => api(site, "workflow", { name, ...named(one.start ?? {}) });
  const halt = async (id: string): Promise<Task> => {
    const task = await drive(site, id, /^halt(__\d+)?$/);
    assert.ok(task, `${name} has ended before its halt`);
    await one.before?.(site, task);
    return task;
  };
  const finish = async (id: string, task: Task | undefined): Promise<unknown> => {
    if (task !== undefined) await one.after?.(site, task);
    await drive(site, id);
    const { status, output, tasks } = await read(site, id);
    assert.equal(status, one.status ?? "COMPLETED", `${name}: ${JSON.stringify(tasks.at(-1))}`);
    const outputs = tasks.map((t) => [t.referenceTaskName, t.status, t.outputData] as const);
    const text = JSON.stringify({
      output,
      tasks: outputs.toSorted(([a], [b]) => a.localeCompare(b)),
    });
    return JSON.parse(text.replaceAll(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, "<id>"));
  };

  const expected = await site.left(`first ${name}`, async () => {
    await api(site, "metadata/taskdefs", named(one.taskDefs ?? []));
    await register();
    const first = await start();
    return finish(first, (one.before ?? one.after) && (await halt(first)));
  });
  return async () => {
    const { id, task } = await site.left(name, async () => {
      const started = await start();
      return { id: started, task: await halt(started) };
    });
    return {
      name: `a Conductor execution with ${title}`,
      read: async () => {
        const { status, inputData, outputData }: Task = JSON.parse(
          await api(site, `tasks/${task.taskId}`),
        );
        return { status, inputData, outputData };
      },
      finish: async () => {
        // Clients do this whenever they start.
        await register();
        assert.deepEqual(await finish(id, task), expected);
      },
    };
  };
}

/** Does the work of an execution and its children. @returns the task at which it has stopped; undefined at the end */
async function drive(site: Site, id: string, stop?: RegExp): Promise<Task | undefined> {
  let found: Task | undefined;
  await eventually(`the execution ${id}`, async () => {
    for (let hasWorked = true; hasWorked;) {
      const execution = await read(site, id);
      if (execution.status !== "RUNNING") return true;
      const open = await openTasks(site, execution);
      found = open.find(({ referenceTaskName }) => stop?.test(referenceTaskName));
      if (found !== undefined) return true;
      hasWorked = false;
      for (const task of open) hasWorked = (await answer(site, task)) || hasWorked;
    }
    return false;
  });
  return found;
}

async function openTasks(site: Site, { tasks }: Execution): Promise<readonly Task[]> {
  const open = tasks.filter(({ status }) => /SCHEDULED|IN_PROGRESS/.test(status));
  for (const id of open.flatMap(({ subWorkflowId }) => subWorkflowId ?? []))
    open.push(...(await openTasks(site, await read(site, id))));
  return open;
}

/** @returns whether the task was one for a client */
async function answer(site: Site, task: Task): Promise<boolean> {
  const isWait = /^(WAIT|HUMAN)$/.test(task.taskType);
  if (!isWait && !task.taskType.endsWith("-work")) return false;
  const given = isWait || task.status === "IN_PROGRESS" ? task : await poll(site, task);
  if (given === undefined) return false;
  const { inputData, outputData, workflowPriority }: Task & { workflowPriority?: number } = given;
  await update(site, given, "fails" in inputData ? "FAILED" : "COMPLETED", {
    outputData: { ...outputData, ...inputData, ...(!isWait && { workflowPriority }) },
  });
  return true;
}

export async function poll(site: Site, { taskType }: Task): Promise<Task | undefined> {
  const [task]: readonly Task[] = JSON.parse(await api(site, `tasks/poll/batch/${taskType}`));
  return task;
}

export function update(site: Site, task: Task, status: string, more: object): Promise<string> {
  const { taskId, workflowInstanceId } = task;
  return api(site, "tasks", { taskId, workflowInstanceId, status, ...more });
}

async function read(site: Site, id: string): Promise<Execution> {
  const execution: Execution = JSON.parse(await api(site, `workflow/${id}`));
  return execution;
}

/** Must succeed. @param path below `/api/` */
export async function api(
  { server }: Pick<Site, "server">,
  path: string,
  body?: object,
  method = "POST",
): Promise<string> {
  const response = await fetch(`${server.origin}/api/${path}`, {
    headers: { "x-authorization": ADMIN_KEY, "content-type": "application/json" },
    ...(body && { method, body: JSON.stringify(body) }),
  });
  const text = await response.text();
  assert.ok(response.ok, `${path}: ${text}`);
  return text;
}

/** Answers with what it was sent; at `/slow` after more than a `readTimeOut` of 1 ms. @returns its URL */
export function anEchoServer(site: Site): Promise<string> {
  return listen(site, 1, (request, response) => {
    const { method, url, headersDistinct: headers } = request;
    void Promise.all([readText(request), sleep(url === "/slow" ? 1_500 : 0)]).then(([body]) => {
      response.sendDate = false;
      response.end(
        JSON.stringify({ method, body, type: headers["content-type"], list: headers["list"] }),
      );
    });
  });
}

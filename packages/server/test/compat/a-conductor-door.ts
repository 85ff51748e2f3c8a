/** Conductor's API on an engine of its own, called as its clients do. */
import assert from "node:assert/strict";

import { createHttpApp } from "../../src/api/http/http.ts";
import type { Entrance } from "../../src/app/entrance.ts";
import type { Operations } from "../../src/app/operations.ts";
import { COMPATIBILITY_APIS } from "../../src/compat/apis.ts";
import { parseTaskId } from "../../src/compat/conductor/domain/task-id.ts";
import { EventWorker } from "../../src/compat/conductor/event-worker.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { anEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { runEnd } from "../workflows/run-end.ts";

export interface DoorAnswer {
  readonly status: number;
  readonly type: string;
  readonly text: string;
}

/** What these tests read of a task. */
export interface PolledTask {
  readonly taskId: string;
  readonly taskType: string;
  readonly workflowInstanceId: string;
  readonly referenceTaskName: string;
  readonly inputData: Readonly<Record<string, unknown>>;
}

/** What these tests read of an execution. */
export interface Execution {
  readonly status: string;
  readonly output: unknown;
  readonly reasonForIncompletion?: string;
  readonly tasks: readonly (PolledTask & {
    readonly status: string;
    readonly outputData: object;
    readonly subWorkflowId?: string;
  })[];
}

export interface ConductorDoor {
  readonly db: Database;
  readonly entrance: Entrance;
  readonly operations: Operations;
  /** Stops its server. */
  readonly stop: () => Promise<void>;
  /** @param path below `/api` */
  readonly call: (
    method: "GET" | "POST" | "PUT" | "DELETE",
    path: string,
    body?: object,
  ) => Promise<DoorAnswer>;
  /** Sends plain text; must succeed. */
  readonly text: (method: "POST" | "PUT", path: string, body: string) => Promise<void>;
  /** What a call answers that must succeed; undefined when that is nothing. */
  readonly json: <Shape>(...given: Parameters<ConductorDoor["call"]>) => Promise<Shape>;
  /** The next task of a type. Fails after a minute. */
  readonly poll: (type: string) => Promise<PolledTask>;
  /** Starts a workflow of these tasks. @returns its id */
  readonly start: (tasks: readonly object[], more?: object) => Promise<string>;
  /** Says something of a task, as its worker; must succeed. */
  readonly update: (task: PolledTask, status: string, more?: object) => Promise<void>;
  /** The id of a task's job. */
  readonly jobOf: (task: Pick<PolledTask, "taskId">) => Promise<string>;
  /** Waits for the end of an execution. */
  readonly ended: (id: string) => Promise<Execution>;
}

/** One poll waits 5 s at most. */
const POLLS_MAX = 12;

export async function aConductorDoor(
  cleanup: Parameters<typeof aDatabase>[0],
  different: Parameters<typeof anEngine>[2] = {},
  http: Partial<Parameters<typeof createHttpApp>[0]> = {},
): Promise<ConductorDoor> {
  const db = different.db ?? (await aDatabase(cleanup));
  const engine = await anEngine(db, cleanup, different);
  const { entrance, operations } = engine;
  const events = new EventWorker({ entrance, onError: () => undefined });
  engine.onEvents((namespace, task) => events.take(namespace, task));
  cleanup.after(() => events.stop());
  const app = createHttpApp({ compat: COMPATIBILITY_APIS, entrance, version: "0.0.0", ...http });
  cleanup.after(() => app.close());
  const call: ConductorDoor["call"] = async (method, path, body) => {
    const response = await app.inject({
      method,
      url: `/api${path}`,
      ...(body && { payload: body }),
    });
    const type = (response.headers["content-type"] ?? "").replace(/;.*/, "");
    return { status: response.statusCode, type, text: response.body };
  };
  const json: ConductorDoor["json"] = async (...given) => {
    const { status, text } = await call(...given);
    assert.equal(status, 200, text);
    return text === "" ? undefined : JSON.parse(text);
  };
  const post = async (path: string, body: object): Promise<string> => {
    const { status, text } = await call("POST", path, body);
    assert.equal(status, 200, text);
    return text;
  };
  return {
    db,
    entrance,
    operations,
    stop: () => engine.stop(),
    call,
    json,
    start: (tasks, more) =>
      post("/workflow", { name: "inline", workflowDef: { name: "inline", tasks, ...more } }),
    update: async ({ taskId }, status, more) => {
      await post("/tasks", { taskId, status, ...more });
    },
    jobOf: async ({ taskId }) => {
      const place = parseTaskId(taskId);
      assert.equal(place?.kind, "entry");
      return (await operations.entryPlace(place))?.head.jobId ?? assert.fail("it has no job");
    },
    ended: async (id) => {
      await runEnd(operations, id);
      return json("GET", `/workflow/${id}`);
    },
    text: async (method, path, payload) => {
      const headers = { "content-type": "text/plain" };
      const response = await app.inject({ method, url: `/api${path}`, headers, payload });
      assert.equal(response.statusCode, 200, response.body);
    },
    poll: async (type) => {
      const path = `/tasks/poll/batch/${encodeURIComponent(type)}?workerid=w&timeout=5000`;
      for (let polls = 0; polls < POLLS_MAX; polls += 1) {
        const [task] = await json<readonly PolledTask[]>("GET", path);
        if (task !== undefined) return task;
      }
      throw new Error(`no task of ${type} came`);
    },
  };
}

/** A task of a workflow whose reference is its name. */
export function aTask(name: string, more: object = {}): object {
  return { name, taskReferenceName: name, ...more };
}

/** A dynamic fork of these tasks, and its JOIN `join`. */
export function aDynamicFork(tasks: readonly object[]): readonly object[] {
  const fork = aTask("fork", {
    type: "FORK_JOIN_DYNAMIC",
    dynamicForkTasksParam: "tasks",
    dynamicForkTasksInputParamName: "inputs",
    inputParameters: { tasks, inputs: {} },
  });
  return [fork, aTask("join", { type: "JOIN" })];
}

/** Gives a running execution the stored state that release 0.6 would have written. */
export async function asBegunBefore07({ db }: ConductorDoor, id: string): Promise<void> {
  await db.query(sql`
    update baton.run set state = (state::jsonb #- '{journal,memo,rules}')::json where id = ${id}`);
}

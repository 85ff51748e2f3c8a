/** Jobs of the task `container`, without a server. */
import { randomUUID } from "node:crypto";

import type { Task } from "@baton/sdk";

import { containerTask } from "../../packages/tasks/src/container.ts";
import type { ContainerOptions } from "../../packages/tasks/src/container/permissions.ts";
import { run } from "../../packages/tasks/test/exercise-task.ts";
import { testContext, type TestContextOptions } from "../../packages/tasks/test/task-context.ts";
import { until } from "../../packages/server/test/until.ts";

export interface ContainerJob {
  readonly id: string;
  readonly log: readonly string[];
  readonly done: Promise<unknown>;
  /** Resolves to the error's code and message, as the server would store them. */
  failure(): Promise<string>;
  logged(line: string): Promise<void>;
  abort(reason: Error): void;
}

/** A task that does not sweep, unless the options have a signal. */
export function aContainerTask(options: ContainerOptions): Task {
  return containerTask({ signal: AbortSignal.abort(), ...options });
}

export function startJob(task: Task, input: object, fence: TestContextOptions = {}): ContainerJob {
  const controller = new AbortController();
  const context = testContext({ jobId: randomUUID(), ...fence, signal: controller.signal });
  const done = run(task, input, context);
  let hasEnded = false;
  const failure = done
    .then(
      () => "no failure",
      (error: Error) => `${"code" in error ? String(error.code) : error.name}: ${error.message}`,
    )
    .finally(() => (hasEnded = true));
  return {
    id: context.ctx.job.id,
    log: context.log,
    done,
    failure: () => failure,
    async logged(line) {
      await until(() => hasEnded || context.log.includes(line));
      if (!context.log.includes(line)) throw new Error(`"${line}" is not logged: ${await failure}`);
    },
    abort: (reason) => controller.abort(reason),
  };
}

import type { TaskContext } from "@baton/sdk";

/** What a handler is given in a test, and what it did with it. */
export interface TestContext {
  readonly ctx: TaskContext;
  /** Every progress value, in order. */
  readonly progress: readonly unknown[];
  /** Every message of the log, in order. */
  readonly log: readonly string[];
  /** Resolves at the first progress or heartbeat: the handler is in the middle of its work. */
  readonly underWay: Promise<void>;
}

export interface TestContextOptions {
  readonly signal?: AbortSignal;
  /** @default 1 */
  readonly attempt?: number;
  readonly jobId?: string;
}

export function testContext(options: TestContextOptions = {}): TestContext {
  const { signal = new AbortController().signal, attempt = 1 } = options;
  const progress: unknown[] = [];
  const underWay = Promise.withResolvers<void>();
  const id = options.jobId ?? "01936d5e-0000-7000-8000-000000000001";
  const messages: string[] = [];
  const log = (message: string) => void messages.push(message);
  return {
    log: messages,
    progress,
    underWay: underWay.promise,
    ctx: {
      job: {
        id,
        namespace: "default",
        attempt,
        task: "task",
        queue: "default",
        tags: [],
        createdAt: new Date(0),
        maxAttempts: 3,
        failureCount: attempt - 1,
        priority: 0,
      },
      fence: { jobId: id, attempt },
      signal,
      progress: (value) => {
        progress.push(value);
        underWay.resolve();
      },
      heartbeat: () => underWay.resolve(),
      log: { debug: log, info: log, warn: log, error: log },
      enqueue: () => Promise.reject(new Error("no built-in task submits jobs")),
    },
  };
}

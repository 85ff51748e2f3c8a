/** The other side of isolated-pool.ts: one request in, one answer out, in a thread or a process of its own. */
import { parentPort } from "node:worker_threads";

import type { FaultCode } from "../faults.ts";

export type Answer<Result> =
  | { readonly kind: "result"; readonly result: Result }
  /** The data, or what was asked of it, cannot be worked on. */
  | {
      readonly kind: "refused";
      readonly fault: FaultCode;
      readonly message: string;
      readonly detail?: string | undefined;
    }
  | { readonly kind: "failed"; readonly message: string };

/** Readiness check: answered as soon as the module has loaded. */
export const PING = "ping";

/** What the work refuses: trying again cannot help. */
export class Refused extends Error {
  readonly fault: FaultCode;
  /** Tells kinds of one fault apart. It becomes the `code` of the cause of the job's error. */
  readonly detail: string | undefined;

  constructor(
    fault: FaultCode,
    message: string,
    options?: ErrorOptions & { readonly detail?: string },
  ) {
    super(message, options);
    this.name = "Refused";
    this.fault = fault;
    this.detail = options?.detail;
  }
}

/** Answers every request by `handle`, one after the other as they come. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- what comes is what the pool was given
export function serve<Request>(handle: (request: Request) => unknown): void {
  if (parentPort !== null) {
    const port = parentPort;
    port.on("message", (request: Request) => {
      void answer(handle, request).then((message) => port.postMessage(message));
    });
    return;
  }
  process.on("message", (request: Request) => {
    void answer(handle, request).then((message) => process.send?.(message));
  });
  // The channel closes when the worker ends, even by SIGKILL. This process must not outlive it.
  process.on("disconnect", () => process.exit(0));
  // Ctrl-C signals the whole process group. The worker then finishes its running jobs, and needs this process for them.
  process.on("SIGINT", () => {});
  process.on("SIGTERM", () => {});
}

async function answer<Request>(
  handle: (request: Request) => unknown,
  request: Request,
): Promise<Answer<unknown>> {
  try {
    return { kind: "result", result: request === PING ? undefined : await handle(request) };
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    return error instanceof Refused
      ? { kind: "refused", fault: error.fault, message, detail: error.detail }
      : { kind: "failed", message };
  }
}

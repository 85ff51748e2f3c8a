import Docker from "dockerode";

import { messageOf, RunnerError, withTimeout } from "../failures.ts";

/** Docker, or Podman through its Docker API. */
export interface Daemon {
  readonly docker: Docker;
  /** Sends a request with the timeout. @param what completes "Cannot …" @throws RunnerError */
  readonly ask: <Answer>(
    what: string,
    send: (abortSignal: AbortSignal) => Promise<Answer>,
  ) => Promise<Answer>;
}

/** Connects with each request. */
export function daemonAt(socketPath: string, timeoutMs: number): Daemon {
  return {
    // Without these, DOCKER_HOST and its relatives would override the socket.
    docker: new Docker({ socketPath, host: undefined, protocol: "http", timeout: undefined }),
    ask: (what, send) =>
      withTimeout(timeoutMs, send).catch((error: unknown) => {
        const status = error instanceof Error && "statusCode" in error ? error.statusCode : null;
        throw new RunnerError(
          `Cannot ${what} through ${socketPath}: ${messageOf(error)}`,
          typeof status === "number" ? status : undefined,
        );
      }),
  };
}

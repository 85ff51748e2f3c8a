/** A method whose request stands for several calls of another one, and counts as these in rate limits and metrics. See ADR 21. */
import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import type { Decoded } from "./decode.ts";
import { requestIdOf, requestOf, type IncomingCall } from "./entrance-request.ts";
import { unary, type Method, type MethodContext } from "./methods.ts";

export interface GroupDefinition<Request, Result> {
  readonly path: string;
  /** Of the method that takes one call. */
  readonly singlePath: string;
  readonly decode: (bytes: Uint8Array) => Decoded<Request>;
  readonly responseSerialize: (results: readonly Result[]) => Buffer;
  readonly callsOf: (request: Request) => number;
  /** @returns a result for each call, or none to decline */
  readonly accept: (
    request: Request,
    operations: Operations,
    requestId: string | undefined,
    call: IncomingCall,
  ) => Promise<readonly Result[]>;
  readonly recover: (operations: Operations, requestId: string) => Promise<readonly Result[]>;
}

export function groupMethod<Request, Result>(
  context: MethodContext,
  definition: GroupDefinition<Request, Result>,
): Method {
  const { path, singlePath, decode, callsOf, accept, recover } = definition;
  return unary(context, definition, decode, async (request, operations, call) => {
    const startMs = performance.now();
    const requestId = requestIdOf(call);
    const calls = callsOf(request);
    try {
      const results = await accept(request, operations, requestId, call);
      if (results.length > 0) {
        context.calls.count(singlePath, "OK", performance.now() - startMs, calls);
        return results;
      }
    } catch (error) {
      const code = error instanceof AppError ? error.code : undefined;
      if (requestId === undefined || code === "unavailable") throw error;
      if (code === undefined) context.logger.error({ err: error, path }, "group failed");
    }
    // Its calls come again, and count then.
    await context.entrance.enter({ ...requestOf(call), calls: 1 - calls });
    // A proxy may deliver the call twice. This finds what the copy has committed, or fences it.
    return requestId === undefined ? [] : recover(operations, requestId);
  });
}

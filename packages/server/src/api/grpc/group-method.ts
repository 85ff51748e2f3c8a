/**
 * An SDK can combine several concurrent calls, such as submits, into one request: a group. Rate limits and metrics count the calls inside
 * it. See ADR 21.
 */
import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import type { Decoded } from "./decode.ts";
import { requestIdOf, requestOf, type IncomingCall } from "./entrance-request.ts";
import { unary, type Method, type MethodContext } from "./methods.ts";

export interface GroupDefinition<Request, Result> {
  readonly path: string;
  /** The path of the method for a single call, under which the calls of a group are counted. */
  readonly singlePath: string;
  readonly decode: (bytes: Uint8Array) => Decoded<Request>;
  readonly responseSerialize: (results: readonly Result[]) => Buffer;
  readonly callsOf: (request: Request) => number;
  /** @returns a result for each call. An empty list declines the group, and the client then sends its calls one by one */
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
    // The client will send the calls of a declined group again, and the rate limits count them then. So they are refunded here.
    await context.entrance.enter({ ...requestOf(call), calls: 1 - calls });
    // A proxy may have delivered this request twice. `recover` returns what the other copy has committed, or prevents it from committing.
    return requestId === undefined ? [] : recover(operations, requestId);
  });
}

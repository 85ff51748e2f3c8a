/** `/api/workflow/execute`: starts a workflow and answers with how far it came. */
import { z } from "zod";

import type { HttpApp } from "../../../api/http/app.ts";
import type { LongRequests } from "../../../api/http/long-requests.ts";
import { read } from "./conductor-error.ts";
import { startExecution, StartRequest } from "./executions.ts";
import { signalResponse, Strategy } from "./signals.ts";
import { untilBlocked } from "./until-blocked.ts";

const WAIT_SECONDS_DEFAULT = 10;
const WAIT_SECONDS_MAX = 600;

const Params = z.object({
  name: z.string(),
  version: z.coerce.number().pipe(z.int32()).optional(),
});
const Query = z.object({
  requestId: z.string().optional(),
  waitUntilTaskRef: z.string().optional(),
  waitForSeconds: z.coerce.number().min(0).max(WAIT_SECONDS_MAX).default(0),
  returnStrategy: Strategy,
});

export function executeRoutes(app: HttpApp, longRequests: LongRequests): void {
  for (const path of ["/workflow/execute/:name", "/workflow/execute/:name/:version"]) {
    app.post(path, async ({ operations, params, query, body, id: ownId }, reply) => {
      const {
        requestId,
        waitUntilTaskRef = "",
        waitForSeconds,
        returnStrategy,
      } = read(Query, query);
      const request = { ...read(StartRequest, body ?? {}), ...read(Params, params) };
      using open = longRequests.open(reply.raw);
      const id = await startExecution(operations, request);
      const late = AbortSignal.timeout((waitForSeconds || WAIT_SECONDS_DEFAULT) * 1_000);
      const references = waitUntilTaskRef.split(",").filter(Boolean);
      await untilBlocked(operations, id, references, AbortSignal.any([open.signal, late]));
      const facts = { requestId: requestId || ownId, signalTimeout: late.aborted };
      return await signalResponse(operations, id, returnStrategy, facts);
    });
  }
}

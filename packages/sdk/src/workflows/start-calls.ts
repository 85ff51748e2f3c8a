/** The calls that start runs. @see submitOnce */
import type {
  StartRunRequest,
  StartRunResponse,
  StartRunsRequest,
  StartRunsResponse,
} from "../gen/baton/v1/workflow.ts";
import { submitOnce } from "../jobs/submit-once.ts";
import type { GroupedMethod } from "../transport/call-groups.ts";
import type { Services } from "../transport/services.ts";
import type { CallLimits, UnaryMethod } from "../transport/unary.ts";

/** An estimate of a start's bytes besides its input: names, tags and options. It also keeps a group below the server's 1,000 runs. */
const RUN_BYTES_AROUND = 512;

/** Starts one run whose input is sealed. */
export const START: GroupedMethod<StartRunRequest, StartRunResponse> = {
  // Small groups are not worth it: a group needs its own transaction, while single starts share one with those of other clients.
  sizeMin: 16,
  bytesOf: ({ input, definition, idempotencyKey, limit, debounce }) =>
    definition || idempotencyKey || (limit ?? debounce)
      ? Infinity
      : input.length + RUN_BYTES_AROUND,
  alone: (services, request, limits) => {
    const { runs } = services;
    const responseOf = (receipt: StartRunsResponse): StartRunResponse | undefined =>
      receipt.runs[0];
    const call = {
      method: runs.start,
      request,
      items: [request],
      recover: runs.recover,
      responseOf,
    };
    return submitOnce(services, call, limits);
  },
  together: (services, runs, limits) =>
    startSealed(services, services.runs.startGroup, runs, limits),
};

/** Starts all runs or none. */
export async function startSealed(
  services: Services,
  method: UnaryMethod<StartRunsRequest, StartRunsResponse>,
  runs: StartRunRequest[],
  limits: CallLimits,
): Promise<readonly StartRunResponse[]> {
  const call = {
    method,
    request: { runs },
    items: runs,
    declined: method === services.runs.startGroup ? { runs: [] } : undefined,
    recover: services.runs.recover,
    responseOf: (receipt: StartRunsResponse) => (receipt.runs.length > 0 ? receipt : undefined),
  };
  return (await submitOnce(services, call, limits)).runs;
}

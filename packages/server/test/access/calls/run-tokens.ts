/** Calls that create run tokens, and calls with the token that a caller can get. */
import { durable } from "@baton/sdk";
import { CreateRunTokenRequest, RunServiceService } from "@baton/sdk/contract";

import { aRun, type BusyTenant, type Tenant } from "../two-namespaces.ts";
import { httpAnswer, issuing, rest, rpc, type Call, type Cases } from "./call.ts";

const NAMES = { streams: ["out"], messages: ["live"], state: ["status"] };
const KEY = { workflow: "live", key: "7", startInput: "null" };
const NEEDS = ["runs:read", "payloads:read", "runs:signal"] as const;

/** Over the network: tests that alter injected requests must alter only the call with the token. Without a run, it is for a key. */
async function create(origin: string, { namespace, authorization }: Tenant, runId: string) {
  const [path, body] = runId === "" ? ["", { ...NAMES, key: KEY }] : [`/runs/${runId}`, NAMES];
  const response = await fetch(`${origin}/api/v1${path}/tokens?namespace=${namespace}`, {
    method: "POST",
    headers: { "content-type": "application/json", ...(authorization && { authorization }) },
    body: JSON.stringify(body),
  });
  return httpAnswer(response.status, await response.text(), {});
}

/** Only a function takes an ask. No worker runs this one. */
async function aFunctionRun({ operations }: BusyTenant): Promise<string> {
  const live = durable({ name: "live", run: async () => null });
  await operations.workflowPut(JSON.parse(JSON.stringify(live)));
  return (await operations.runStart({ workflow: "live", input: "null" })).runId;
}

function withToken(call: Call, runOf: (theirs: BusyTenant) => string | Promise<string>) {
  const ask: Call["ask"] = async (as, theirs, doors) => {
    const created = await create(doors.origin, as, await runOf(theirs));
    if (created.outcome !== "ok") return created;
    const { token }: { token: string } = JSON.parse(created.text);
    const answer = await call.ask({ ...as, authorization: token }, theirs, doors);
    return { ...answer, text: `outcome ${answer.outcome}: ${answer.text}` };
  };
  return { ...call, ask, alsoNeeds: NEEDS, sign: () => "outcome ok" };
}

const waiting = ({ runIds }: BusyTenant): string => runIds.waiting;

export const RUN_TOKEN_CASES = {
  runTokenCreate: {
    shows: [
      rest("POST /api/v1/runs/{id}/tokens", { param: waiting, body: NAMES }),
      rpc(RunServiceService.createToken, (theirs) =>
        CreateRunTokenRequest.create({ ...NAMES, runId: waiting(theirs) }),
      ),
    ].map((call) => ({ ...issuing(call), alsoNeeds: NEEDS, sign: () => "run_eyJ" })),
    others: [
      {
        ...issuing(rest("POST /api/v1/tokens", { body: { ...NAMES, key: KEY } })),
        alsoNeeds: [...NEEDS, "runs:start"],
      },
    ],
  },
  runTokenOpen: {
    shows: [
      withToken(
        {
          through: "GET /api/v1/live/streams/{name}",
          // The token is in the query, where the log must not find it.
          ask: ({ authorization, ...as }, theirs, doors) =>
            rest(`GET /api/v1/live/streams/out?token=${authorization}`).ask(as, theirs, doors),
        },
        ({ operations }) => aRun(operations, "failed"),
      ),
      withToken(rest("GET /api/v1/live/streams", { query: "?name=out" }), waiting),
      withToken(rest("GET /api/v1/live/state", { query: "?name=status" }), waiting),
      withToken(rest("POST /api/v1/live/messages", { body: { name: "live" } }), aFunctionRun),
      withToken(
        rest("POST /api/v1/live/messages/ask", { body: { name: "live", waitMs: 0 } }),
        aFunctionRun,
      ),
      {
        ...withToken(rest("POST /api/v1/live/messages", { body: { name: "live" } }), (theirs) =>
          aFunctionRun(theirs).then(() => ""),
        ),
        alsoNeeds: [...NEEDS, "runs:start"],
      },
    ],
  },
} satisfies Cases;

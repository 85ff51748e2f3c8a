/** Calls of the operations on messages and published state. */
import { GetStateRequest, RunServiceService, SendMessageRequest } from "@baton/sdk/contract";

import { marker } from "../markers.ts";
import type { BusyTenant } from "../two-namespaces.ts";
import { refused, rest, rpc, type Call, type Cases } from "./call.ts";

const bodyOf = ({ runIds }: BusyTenant) => ({
  to: runIds.paused,
  name: "note",
  payload: marker("request"),
});
const requestOf = ({ runIds }: BusyTenant) =>
  SendMessageRequest.fromPartial({ to: { runId: runIds.paused }, name: "note" });

export const MESSAGE_CASES = {
  messageSend: {
    changes: [rest("POST /api/v1/messages", { bodyOf }), rpc(RunServiceService.send, requestOf)],
  },
  // A graph cannot reply.
  messageAsk: {
    others: [
      rest("POST /api/v1/messages/ask", { bodyOf }),
      rpc(RunServiceService.ask, requestOf),
    ].map((call): Call => refused({ ...call, alsoNeeds: ["payloads:read"] })),
  },
  stateGet: {
    shows: [
      {
        ...rpc(RunServiceService.getState, ({ runIds }) =>
          GetStateRequest.fromPartial({ to: { runId: runIds.paused } }),
        ),
        alsoNeeds: ["runs:read"],
        sign: () => "values",
      },
    ],
    others: [
      refused({
        ...rest("GET /api/v1/state", { query: "?workflow=w&key=none" }),
        alsoNeeds: ["runs:read"],
      }),
    ],
  },
} satisfies Cases;

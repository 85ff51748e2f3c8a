/** Calls of the operations on messages and published state. */
import { GetStateRequest, RunServiceService, SendMessageRequest } from "@baton/sdk/contract";

import { marker, markerJson } from "../markers.ts";
import { aRun } from "../two-namespaces.ts";
import { rest, rpc, type Call, type Cases } from "./call.ts";

const STATE = "GET /api/v1/state";
const NOTE = { name: "note", id: "note" };

/** A graph cannot be asked, but a repeat of a message to it waits like any other. */
function repeating(call: Call): Call & { readonly sign: () => string } {
  return {
    ...call,
    alsoNeeds: ["payloads:read"],
    sign: () => "isReplied",
    ask: async (as, theirs, doors) => {
      const { operations, runIds } = theirs;
      // Another case may have cancelled it.
      if ((await operations.runGet(runIds.paused)).state === "running")
        await operations.messageSend({
          ...NOTE,
          to: runIds.paused,
          payload: markerJson("request"),
        });
      return call.ask(as, theirs, doors);
    },
  };
}

const stateByRest: Call = {
  ...rest(STATE),
  request: ({ runIds }) => runIds.paused,
  ask: (as, theirs, doors) =>
    rest(STATE, { query: `?runId=${theirs.runIds.paused}` }).ask(as, theirs, doors),
};

export const MESSAGE_CASES = {
  messageSend: {
    changes: [
      rest("POST /api/v1/messages", {
        bodyOf: ({ runIds }) => ({ to: runIds.waiting, name: "go", payload: marker("request") }),
      }),
      rpc(RunServiceService.send, ({ runIds }) =>
        SendMessageRequest.fromPartial({ to: { runId: runIds.waiting }, name: "go" }),
      ),
    ],
    renew: async ({ operations, runIds }) => ({
      runIds: { ...runIds, waiting: await aRun(operations, "waiting") },
    }),
  },
  messageAsk: {
    shows: [
      rest("POST /api/v1/messages/ask", {
        bodyOf: ({ runIds }) => ({
          ...NOTE,
          to: runIds.paused,
          payload: marker("request"),
          waitMs: 0,
        }),
      }),
      rpc(RunServiceService.ask, ({ runIds }) =>
        SendMessageRequest.fromPartial({
          ...NOTE,
          to: { runId: runIds.paused },
          payload: Buffer.from(markerJson("request")),
          waitMs: 0,
        }),
      ),
    ].map(repeating),
  },
  stateGet: {
    shows: [
      stateByRest,
      rpc(RunServiceService.getState, ({ runIds }) =>
        GetStateRequest.fromPartial({ to: { runId: runIds.paused } }),
      ),
    ].map((call) => ({ ...call, alsoNeeds: ["runs:read"] as const, sign: () => "values" })),
  },
} satisfies Cases;

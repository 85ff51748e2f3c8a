/** Calls of the operations on servers. */
import { ServerServiceService } from "@baton/sdk/contract";

import { MasterServiceService } from "../../../src/compat/gen/conductor/master.ts";
import { named, nothing, refused, rest, rpc, type Call, type Cases } from "./call.ts";

/** The name of a second server, which can be drained and can take over. */
export const OTHER_SERVER = "other-server";

/** For answers whose numbers move by themselves. */
function withoutFigures(call: Call): Call {
  const ask: Call["ask"] = async (...given) => {
    const answer = await call.ask(...given);
    return { ...answer, text: answer.text.replaceAll(/(?<=":)[\d.]+/g, "0") };
  };
  return { ...call, ask };
}

/** For answers with times and counts that move by themselves. */
function withoutDigits(call: Call): Call {
  const ask: Call["ask"] = async (...given) => {
    const answer = await call.ask(...given);
    return { ...answer, text: answer.text.replaceAll(/\d+/g, "0") };
  };
  return { ...call, ask };
}

/** The leases and grace periods of earlier tests' workers can end between two calls. Refusals stay whole. */
function withoutRisks(call: Call): Call {
  const ask: Call["ask"] = async (...given) => {
    const answer = await call.ask(...given);
    const checks = answer.text.match(/"check":"(?!risk: |workers|loops)[^"]*"/g) ?? [];
    return answer.text.includes('"findings"') ? { ...answer, text: checks.join() } : answer;
  };
  return { ...call, ask };
}

export const SERVER_CASES = {
  isReady: { same: [rest("GET /ready")], others: [rest("HEAD /ready"), rest("GET /api/health")] },
  serverList: {
    // These callers may see all namespaces. engine/server-drain.ci.test.ts has one that may not.
    same: [
      ...[rest("GET /api/v1/servers"), rpc(ServerServiceService.list, nothing)].map(withoutDigits),
      rest("GET /cluster/status"),
      rpc(MasterServiceService.joinCluster, () => ({ nodeId: "test-server", address: "m:1" })),
    ],
  },
  loopList: {
    same: [rest("GET /api/v1/loops"), rpc(ServerServiceService.listLoops, nothing)].map(
      withoutFigures,
    ),
  },
  diagnose: {
    same: [rest("GET /api/v1/diagnosis"), rpc(ServerServiceService.diagnose, nothing)].map(
      withoutRisks,
    ),
  },
  leaderStepDown: {
    same: [rest("POST /api/v1/cluster/step-down"), rpc(ServerServiceService.stepDown, nothing)],
  },
  serverDrain: {
    same: [
      rest("POST /api/v1/servers/{server}/drain", { param: () => "none" }),
      rest("POST /api/v1/servers/{server}/undrain", { param: () => "none" }),
      rpc(ServerServiceService.drain, () => ({ server: "none" })),
      rpc(ServerServiceService.undrain, () => ({ server: "none" })),
    ].map(refused),
    others: [
      rest("POST /api/v1/servers/{server}/drain", named(OTHER_SERVER)),
      rest("POST /api/v1/servers/{server}/undrain", named(OTHER_SERVER)),
      rpc(ServerServiceService.drain, () => ({ server: OTHER_SERVER })),
      rpc(ServerServiceService.undrain, () => ({ server: OTHER_SERVER })),
    ],
  },
} satisfies Cases;

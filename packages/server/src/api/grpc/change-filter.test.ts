import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createClient } from "@baton/sdk";
import {
  BeginBulkChangeRequest,
  BulkChangeServiceService,
  CancelRequest,
  ChangeRunsRequest,
  JobServiceService,
  MoveRunsRequest,
  RedriveRequest,
  RunServiceService,
} from "@baton/sdk/contract";
import { type GrpcBench, startGrpc } from "../../../test/grpc.ts";

type Filter = { all?: boolean; tag?: string; errorCode?: string };
type Refusal = (bench: GrpcBench, filter: Filter) => Promise<{ readonly message: string }>;

const REFUSALS: Readonly<Record<string, Refusal>> = {
  "JobService.Cancel": (bench, filter) =>
    bench.refusal(JobServiceService.cancel, CancelRequest.fromPartial({ filter })),
  "JobService.Redrive": (bench, filter) =>
    bench.refusal(JobServiceService.redrive, RedriveRequest.fromPartial({ filter })),
  "BulkChangeService.Begin": (bench, filter) =>
    bench.refusal(
      BulkChangeServiceService.begin,
      BeginBulkChangeRequest.fromPartial({ kind: "delete", filter }),
    ),
  "RunService.ChangeMany": (bench, filter) =>
    bench.refusal(
      RunServiceService.changeMany,
      ChangeRunsRequest.fromPartial({ kind: "cancel", filter }),
    ),
};

describe("the filter of a change in gRPC", () => {
  for (const [method, refusal] of Object.entries(REFUSALS)) {
    it(`needs conditions with values, or all, in ${method}`, async () => {
      await using bench = await startGrpc();
      const messageOf = async (filter: Filter) => (await refusal(bench, filter)).message;

      assert.match(await messageOf({}), /^filter has no condition.*"all": true/);
      assert.match(await messageOf({ all: false }), /^filter has no condition/);
      assert.match(await messageOf({ errorCode: "E", tag: "" }), /^filter\.tag must not be empty/);
      assert.match(await messageOf({ all: true, errorCode: "" }), /^filter\.errorCode must not/);
    });
  }

  it("refuses an empty condition of a move", async () => {
    await using bench = await startGrpc();
    const filter = { workflow: "w", pinnedVersion: "1", tag: "" };

    const { message } = await bench.refusal(
      RunServiceService.moveMany,
      MoveRunsRequest.fromPartial({ filter, to: "2" }),
    );

    assert.match(message, /^filter\.tag must not be empty/);
  });

  it("matches everything when the SDK asks for all, and in a dry run", async (t) => {
    const filters: string[] = [];
    await using bench = await startGrpc({
      cancelMany: async (filter) => {
        filters.push(JSON.stringify(filter));
        return { cancelledCount: 0, requestedCount: 0, hasMore: false };
      },
      runChangeMany: async ({ filter }) => {
        filters.push(JSON.stringify(filter));
        return { items: [] };
      },
    });
    const client = createClient({ address: bench.address });
    t.after(() => client.close());

    await client.cancelMany({ all: true });
    await client.runs.changeMany("cancel", { all: true });
    await client.runs.changeMany("cancel", {}, { isDryRun: true });

    assert.deepEqual(filters, ["{}", "{}", "{}"]);
  });
});

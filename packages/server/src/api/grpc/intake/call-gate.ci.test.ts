import assert from "node:assert/strict";
import { once } from "node:events";
import type { ClientHttp2Stream } from "node:http2";
import { describe, it } from "node:test";
import { gzipSync } from "node:zlib";

import { status as Rpc } from "@grpc/grpc-js";

import { entranceTo, fakeOperations } from "../../../../test/fake-operations.ts";
import { emptyItems, nested, SERVED_METHODS } from "../../../../test/grpc-methods.ts";
import { bareMethod, frame, JOB_ID, openCall, startGrpc } from "../../../../test/grpc.ts";
import { AppError } from "../../../base/errors.ts";

const SUBMIT = "/baton.v1.JobService/Submit";
const PUBLIC_PATHS = [
  "/grpc.health.v1.Health/Check",
  "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
];
const GZIP = { "grpc-encoding": "gzip" };

async function statusOf(call: ClientHttp2Stream): Promise<string> {
  const trailers = new Promise((resolve) => call.resume().once("trailers", resolve));
  const [headers] = await once(call, "response");
  const ending = "grpc-status" in headers ? headers : await trailers;
  return `${Rpc[Number(ending["grpc-status"])]} ${decodeURI(ending["grpc-message"])}`;
}

function compressed(message: Buffer): Buffer {
  return frame(gzipSync(message)).fill(1, 0, 1);
}

describe("the gate of gRPC calls", () => {
  it("refuses a stranger at every method before any message is sent", async () => {
    const enter = () => Promise.reject(new AppError("unauthenticated", "No key."));
    await using bench = await startGrpc(
      {},
      { entrance: { ...entranceTo(fakeOperations({})), enter } },
    );
    const session = await bench.session();
    const paths = [...SERVED_METHODS.keys()].filter((path) => !path.startsWith("/grpc.health."));

    for (const path of paths)
      assert.equal(await statusOf(openCall(session, path)), "UNAUTHENTICATED No key.", path);
    assert.ok(paths.length > 100);
  });

  for (const path of PUBLIC_PATHS) {
    it(`refuses a large message for ${path} before it is complete`, async () => {
      await using bench = await startGrpc();
      const call = openCall(await bench.session(), path);

      call.write(frame(Buffer.alloc(1e6)).subarray(0, 500_000));

      assert.match(await statusOf(call), /too many objects/);
    });

    it(`refuses a message for ${path} that expands`, async () => {
      await using bench = await startGrpc();

      const call = openCall(await bench.session(), path, GZIP).end(compressed(Buffer.alloc(1e6)));

      assert.match(await statusOf(call), /^RESOURCE_EXHAUSTED .* larger than 16384/);
    });
  }

  it("accepts a compressed request", async () => {
    await using bench = await startGrpc({
      submit: async () => [{ jobId: JOB_ID, state: "queued", isDuplicate: false }],
    });
    const job = nested([2], Buffer.from(JSON.stringify("x".repeat(500_000))));

    const call = openCall(await bench.session(), SUBMIT, GZIP).end(compressed(job));

    assert.equal(await statusOf(call), "OK OK");
  });

  it("refuses items that hide behind a wrong length", async () => {
    await using bench = await startGrpc();
    // A job of two bytes, whose task name claims the four bytes after the job. Those would make the other jobs look like one unknown field.
    const request = Buffer.concat([
      Buffer.from([10, 2, 10, 4]),
      nested([15], emptyItems(1, 100_000)),
    ]);

    const { message } = await bench.refusal(bareMethod(`${SUBMIT}Many`), request);

    assert.match(message, /^Cannot decode/);
  });
});

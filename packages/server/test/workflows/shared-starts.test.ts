/** Concurrent starts of one client share calls, and behave as single calls do. */
import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import type { AddressInfo } from "node:net";
import { describe, it } from "node:test";

import { BatonError, createClient } from "@baton/sdk";
import fc from "fast-check";

import { aLossyProxy, FAULTS } from "../a-lossy-proxy.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { SEED } from "../seed.ts";

describe("concurrent starts", () => {
  const baton = new TestedBaton();
  const put = (name: string) =>
    baton.client.workflows.put({
      name,
      inputSchema: { type: "integer" },
      steps: { one: { pass: "${input}" } },
    });
  const inputsOf = async (workflow: string) =>
    Promise.all(
      (await Array.fromAsync(baton.client.runs.list({ workflow }))).map(
        async ({ id }) => [id, (await baton.client.runs.get(id)).input] as const,
      ),
    );

  it("each get their own run or error, exactly once, whatever the network loses", async (t) => {
    const proxy = await aLossyProxy(t, baton.server.address);
    const client = createClient({ address: proxy.address });
    t.after(() => client.close());
    const calls = fc.array(fc.constantFrom("plain", "keyed", "invalid", "unknown"), {
      minLength: 5,
      maxLength: 12,
    });
    const faults = fc.array(fc.constantFrom(...FAULTS, "none"), { maxLength: 4 });
    for (const [round, [kinds, lost]] of fc
      .sample(fc.tuple(calls, faults), { seed: SEED, numRuns: 8 })
      .entries()) {
      const name = `shared ${round}`;
      await put(name);
      proxy.faults.push(...lost);

      const answers = await Promise.all(
        kinds.map((kind, n) =>
          client.runs
            .start(
              kind === "unknown" ? "unknown" : name,
              kind === "invalid" ? "text" : n,
              kind === "keyed" ? { idempotencyKey: `${name} ${n}` } : {},
            )
            .then(
              ({ id }) => id,
              (error: unknown) => (error instanceof BatonError ? error.code : String(error)),
            ),
        ),
      );

      await proxy.settle();
      const inputs = new Map(await inputsOf(name));
      const wanted = kinds.map(
        (kind, n) =>
          ({ plain: n, keyed: n, invalid: "invalid_input", unknown: "workflow_not_found" })[kind],
      );
      assert.deepEqual(
        answers.map((answer) => inputs.get(answer) ?? answer),
        wanted,
        `seed ${SEED}: ${lost.join()}`,
      );
      assert.equal(inputs.size, wanted.filter((one) => typeof one === "number").length);
    }
  });

  it("go one by one to a server without StartEach", async (t) => {
    const upstream = http2.connect(`http://${baton.server.address}`);
    const paths: unknown[] = [];
    const old = http2.createServer().on("stream", (stream, headers) => {
      paths.push(headers[":path"]?.split("/").at(-1));
      if (paths.at(-1) === "StartEach")
        return stream
          .resume()
          .respond(
            { "content-type": "application/grpc", "grpc-status": "12" },
            { endStream: true },
          );
      const call = stream.pipe(upstream.request(headers));
      call.on("response", (head) => stream.respond(head, { waitForTrailers: true }));
      stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
      return void call.pipe(stream);
    });
    await once(old.listen(0, "127.0.0.1"), "listening");
    const client = createClient({ address: `127.0.0.1:${(old.address() as AddressInfo).port}` });
    t.after(() => void [client.close(), upstream.destroy(), old.close()]);
    await put("old");

    for (const inputs of [
      [1, 2, 3],
      [4, 5, 6],
    ])
      await Promise.all(inputs.map((n) => client.runs.start("old", n)));

    assert.deepEqual(
      [paths.filter((path) => path === "StartEach").length, (await inputsOf("old")).length],
      [1, 6],
    );
  });
});

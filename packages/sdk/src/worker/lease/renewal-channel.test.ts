import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { credentials } from "@grpc/grpc-js";

import { WorkerServiceClient } from "../../gen/baton/v1/worker.ts";
import { RenewalChannel, sharingKeyOf } from "./renewal-channel.ts";

/** A client connects only when it makes a call. */
const open = () => new WorkerServiceClient("127.0.0.1:1", credentials.createInsecure());
const aWorker = (key: string) => {
  const tried = new WeakSet<RenewalChannel>();
  return () => RenewalChannel.acquire(key, tried, open);
};

describe("the connections for renewals", () => {
  it("number one for each try, however many workers renew", (t) => {
    const workers = Array.from({ length: 100 }, () => aWorker(t.name));

    const channels = [1, 2, 3].flatMap(() => workers.map((acquire) => acquire()));

    assert.equal(new Set(channels).size, 3);
    for (const channel of channels) channel.release();
  });

  it("stay open until their last worker has released them", (t) => {
    const [channel] = [aWorker(t.name)(), aWorker(t.name)()];
    const close = t.mock.method(channel.client, "close");

    channel.release();
    const earlyCount = close.mock.callCount();
    channel.release();

    assert.deepEqual([earlyCount, close.mock.callCount()], [0, 1]);
    const next = aWorker(t.name)();
    next.release();
    assert.notEqual(next, channel);
  });

  it("are not shared between workers that may be different callers", () => {
    const keys = [{ apiKey: "a" }, { apiKey: "b" }, { tls: true }, {}].map((options) =>
      sharingKeyOf(options, {}),
    );

    assert.equal(new Set([...keys, sharingKeyOf({}, { BATON_API_KEY: "c" })]).size, 5);
  });
});

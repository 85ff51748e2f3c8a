import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { entranceTo, fakeOperations } from "../../test/fake-operations.ts";
import { AppError } from "../base/errors.ts";
import { REFUSED_CALLS_BURST } from "../base/limits.ts";
import type { CallLimit } from "../base/token-bucket.ts";
import { limitedEntrance } from "./limited-entrance.ts";

const LIMIT: CallLimit = { perSecond: 2, burst: 3, includesLoopback: false };

/** How many of ten calls from here are let in at the same moment. */
function letIn(limit: CallLimit | undefined, from: object): number {
  const entrance = limitedEntrance(
    entranceTo(fakeOperations()),
    () => ({ identity: limit, address: limit }),
    () => 0,
  );
  return Array.from({ length: 10 }, () => {
    try {
      void entrance.enter({ namespace: undefined, from });
      return 1;
    } catch (error) {
      assert.ok(error instanceof AppError && error.code === "resource_exhausted");
      return 0;
    }
  }).reduce<number>((sum, one) => sum + one, 0);
}

describe("limitedEntrance", () => {
  it("bounds the calls of an address and of an identity", () => {
    assert.equal(letIn(LIMIT, { address: "10.0.0.1" }), 3);
    assert.equal(letIn(LIMIT, { address: "10.0.0.1", authorization: "key" }), 3);
  });

  it("bounds programs on the same machine only where it is told to", () => {
    for (const address of ["127.0.0.1", "::1", "::ffff:127.0.0.1"]) {
      assert.equal(letIn(LIMIT, { address, authorization: "key" }), 10);
      assert.equal(letIn({ ...LIMIT, includesLoopback: true }, { address }), 3);
    }
  });

  it("counts a group that its address has no room for as one call of its identity", async () => {
    const limits = { identity: LIMIT, address: { ...LIMIT, burst: 2 } };
    const entrance = limitedEntrance(
      entranceTo(fakeOperations()),
      () => limits,
      () => 0,
    );
    const enter = async (calls: number) =>
      entrance.enter({ namespace: undefined, from: { address: "10.0.0.1" }, calls });

    await assert.rejects(enter(3), /This address/);
    await assert.doesNotReject(enter(2));
  });

  it("leaves the other keys at an address their rate, up to the rate of the address", async () => {
    const limits = { identity: LIMIT, address: { ...LIMIT, burst: 7 } };
    const entrance = limitedEntrance(
      entranceTo(fakeOperations()),
      () => limits,
      () => 0,
    );
    const enter = async (authorization: string) =>
      entrance.enter({ namespace: undefined, from: { address: "10.0.0.1", authorization } });

    const counts = [];
    for (const key of ["noisy", "quiet", "third"]) {
      const calls = await Promise.allSettled(Array.from({ length: 50 }, () => enter(key)));
      counts.push(calls.filter(({ status }) => status === "fulfilled").length);
    }

    assert.deepEqual(counts, [3, 3, 1]);
  });

  it("lets every caller in without a limit", () => {
    assert.equal(letIn(undefined, { address: "10.0.0.1" }), 10);
  });

  it("stops others from trying keys without end, and lets calls from elsewhere in", async () => {
    const refusing = {
      ...entranceTo(fakeOperations()),
      enter: () => Promise.reject(new AppError("unauthenticated", "unknown key")),
    };
    const entrance = limitedEntrance(
      refusing,
      () => ({ identity: undefined, address: undefined }),
      () => 0,
    );
    const codeOf = async (address: string) => {
      try {
        await entrance.enter({ namespace: undefined, from: { address, authorization: "x" } });
        return "none";
      } catch (error) {
        return error instanceof AppError ? error.code : "other";
      }
    };

    const codes = [];
    for (let call = 0; call <= REFUSED_CALLS_BURST; call += 1) codes.push(await codeOf("10.0.0.1"));

    assert.deepEqual(new Set(codes.slice(0, -1)), new Set(["unauthenticated"]));
    assert.equal(codes.at(-1), "resource_exhausted");
    assert.equal(await codeOf("10.0.0.2"), "unauthenticated");
  });
});

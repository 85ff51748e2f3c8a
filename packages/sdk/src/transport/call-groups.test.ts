import assert from "node:assert/strict";
import { it } from "node:test";
import { setImmediate } from "node:timers/promises";

import { CallGroups } from "./call-groups.ts";
import { resolveConnection } from "./connection.ts";
import { openServices } from "./services.ts";
import { REPEATED } from "./unary.ts";

const services = openServices(resolveConnection({ address: "127.0.0.1:1" }));
services.close();

async function behindAGroup(waitMsMax: number) {
  const sent: number[] = [];
  const answer = Promise.withResolvers<number[]>();
  const method = {
    sizeMin: 2,
    bytesOf: () => 1,
    alone: (_: unknown, request: number) => Promise.resolve(sent.push(request)),
    together: () => answer.promise,
  };
  const { send } = new CallGroups<number, number>(services, method, REPEATED, waitMsMax);
  const group = [send(1), send(2)];
  await setImmediate();
  const later = send(3);
  await setImmediate();
  return { sent, answer, group, later };
}

it("a later call does not overtake the calls of a declined group", async () => {
  const { sent, answer, group, later } = await behindAGroup(60_000);

  answer.resolve([]);

  await Promise.all([...group, later]);
  assert.deepEqual(sent, [1, 2, 3]);
});

it("a group without a response holds later calls up only for a moment", async () => {
  const { sent, later } = await behindAGroup(5);

  await later;

  assert.deepEqual(sent, [3]);
});

it("sends 64 calls of 15 KiB as one group", async () => {
  const method = {
    sizeMin: 2,
    bytesOf: () => 15 * 1024,
    alone: () => Promise.resolve(1),
    together: (_: unknown, requests: number[]) =>
      Promise.resolve(requests.map(() => requests.length)),
  };
  const { send } = new CallGroups<number, number>(services, method, REPEATED);

  const sizes = await Promise.all(Array.from({ length: 64 }, (_, index) => send(index)));

  assert.deepEqual(new Set(sizes), new Set([64]));
});

it("64 calls of any size are sent in order, without waiting for each other's responses", async () => {
  for (let bytes = 100; bytes < 1_000_000; bytes = Math.ceil(bytes * 1.2)) {
    const sent: number[] = [];
    const answer = Promise.withResolvers<void>();
    const method = {
      sizeMin: 2,
      bytesOf: () => bytes,
      alone: (_: unknown, request: number) => Promise.resolve(sent.push(request)),
      together: (_: unknown, requests: number[]) => {
        sent.push(...requests);
        return answer.promise.then(() => requests);
      },
    };
    const { send } = new CallGroups<number, number>(services, method, REPEATED, 60_000);
    const requests = Array.from({ length: 64 }, (_, index) => index);

    const calls = requests.map(send);
    await setImmediate();
    answer.resolve();

    assert.deepEqual(sent, requests, `${bytes} bytes`);
    await Promise.all(calls);
  }
});

import assert from "node:assert/strict";
import { it } from "node:test";

import { ClientValues, type PartOptions } from "./client-values.ts";
import { open } from "./open.ts";
import { seal } from "./seal.ts";
import type { PartStore } from "./stored-parts.ts";

it("downloads large values in turn, and an aborted call does not wait for its turn", async () => {
  const parts = new Map<string, Uint8Array>();
  const readIds: string[] = [];
  const gate = Promise.withResolvers<void>();
  const store = ({ signal }: PartOptions): PartStore => ({
    put: ({ id, index, data }) => Promise.resolve(parts.set(id + index, data)),
    async get({ id, index }) {
      signal?.throwIfAborted();
      if (readIds.at(-1) !== id) readIds.push(id);
      await gate.promise;
      return parts.get(id + index) ?? assert.fail("unknown part");
    },
  });
  const limits = { payloadBytesMax: 1_000, valueBytesMax: Infinity };
  const values = new ClientValues(
    { store, childInput: () => assert.fail(), limits: () => Promise.resolve(limits) },
    undefined,
  );
  const json = JSON.stringify("x".repeat(9_000_000));
  const sealed = () => seal("result", Buffer.from(json), { ...limits, store: store({}) });
  const [first, last] = [{ result: await sealed() }, { result: await sealed() }];
  const caller = new AbortController();

  const opening = [values.open(first, {})];
  const aborted = values.open({ ...last }, { signal: caller.signal });
  opening.push(values.open(last, {}));
  caller.abort();
  await assert.rejects(aborted, { name: "AbortError" });
  gate.resolve();
  await Promise.all(opening);

  assert.equal(readIds.length, 2);
  assert.ok(first.result === json && last.result === json);
});

it("gives a strict schema the encrypted message of a closed Python model without its type note", async () => {
  const sent = Buffer.from('{"email":null,"$batonq":{"unset":["email"],"like":""}}');
  const same = (bytes: Uint8Array) => Promise.resolve(bytes);

  const json = await open(`{"$baton":"encoded:k::${sent.toString("base64")}"}`, {
    store: { get: () => assert.fail() },
    codec: { keyId: "k", encode: same, decode: same, fingerprint: same },
  });

  assert.equal(json, '{"email":null}');
});

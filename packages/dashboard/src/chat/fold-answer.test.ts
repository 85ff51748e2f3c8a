import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { foldAnswer } from "./fold-answer.ts";
import type { Fate, Fields } from "./message-parts.ts";

const says = (kind: string, ...deltas: readonly string[]): Fields[] => [
  { type: `${kind}-start`, id: "0" },
  ...deltas.map((delta) => ({ type: `${kind}-delta`, id: "0", delta })),
];
const tool = (type: string, rest: Fields = {}): Fields => ({
  type: `tool-${type}`,
  toolCallId: "c",
  ...rest,
});
const START = { type: "start-step" };
const CALL = tool("input-available", { toolName: "pay", input: { order: 7 } });
const ASK = tool("approval-request", { approvalId: "ok" });
const NO = { type: "tool-approval-response", approvalId: "ok", approved: false };

describe("the answer of a running turn", () => {
  it("has its reasoning and text so far", () => {
    const { parts } = foldAnswer([START, ...says("reasoning", "Hm"), ...says("text", "He", "llo")]);

    assert.deepEqual(parts, [
      { kind: "reasoning", text: "Hm" },
      { kind: "text", text: "Hello" },
    ]);
  });

  it("drops a failed attempt, and is retrying until the next one", () => {
    const retryAt = "2030-01-01T00:00:00.000Z";
    const failed = [
      ...[START, ...says("text", "Kept"), START, ...says("text", "Lost"), CALL],
      ...[{ type: "reset-step" }, { type: "message-metadata", messageMetadata: { retryAt } }],
    ];

    const next = foldAnswer([...failed, { type: "message-metadata" }, START, CALL]);

    assert.deepEqual(foldAnswer(failed), { parts: [{ kind: "text", text: "Kept" }], retryAt });
    assert.deepEqual([next.parts.length, next.retryAt], [2, undefined]);
  });

  const fates: readonly (readonly [Fate, readonly Fields[]])[] = [
    ["running", []],
    ["waiting", [ASK]],
    ["run", [ASK, { ...NO, approved: true }, tool("output-available", { output: 1 })]],
    ["failed", [tool("output-error", { errorText: "No funds" })]],
    ["invalid", [tool("input-error", { errorText: "Invalid input for tool pay: order" })]],
    ["rejected", [ASK, NO, tool("output-denied")]],
    ["denied", [{ ...ASK, isAutomatic: true }, NO, tool("output-denied")]],
  ];
  for (const [fate, chunks] of fates) {
    it(`shows a call as ${fate}`, () => {
      const { parts } = foldAnswer([START, CALL, ...chunks]);

      assert.partialDeepStrictEqual(parts, [{ tool: "pay", input: '{"order":7}', fate }]);
    });
  }

  it("ignores malformed chunks", () => {
    const { parts, retryAt } = foldAnswer([
      ...[{ type: "text-delta", id: {}, delta: 1 }, tool("output-available"), NO, { type: "" }],
      { type: "message-metadata", messageMetadata: { retryAt: "soon" } },
    ]);

    assert.deepEqual([parts, retryAt], [[], undefined]);
  });
});

import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { piecesOf } from "../../../sdk/src/chat/protocol.ts";
import { foldTurns, readCall, readTurnChange, tokensOf, type Turn } from "./fold-turns.ts";
import { type ReadValue, ValueLog } from "./value-log.ts";

function logOf<Value>(read: ReadValue<Value>, values: readonly unknown[]): ValueLog<Value> {
  const log = new ValueLog(read);
  for (const value of values)
    log.apply({ kind: "chunk", position: log.position + 1, source: "step", value });
  return log;
}

const turnsOf = (entries: readonly unknown[], calls: readonly unknown[] = []): readonly Turn[] =>
  foldTurns(
    logOf(readTurnChange, entries).snapshot().values,
    logOf(readCall, calls).snapshot().values,
  );
const message = (text: string): object => ({ parts: [{ type: "text", text }] });
const done = (turn: string, replaces?: string): object => ({ turn, state: "done", replaces });
const call = (turn: string, rest: object = {}): object => ({
  turn,
  step: "s",
  model: "m",
  ...rest,
});

describe("the turns of a conversation", () => {
  it("have their question and their latest answer, also one in pieces", () => {
    const text = "x".repeat(250_000);

    const [turn] = turnsOf([
      { turn: "a", state: "running", question: message("Hi") },
      ...piecesOf({ turn: "a", state: "stopped", answer: message(text) }),
    ]);

    assert.deepEqual(
      [turn?.state, turn?.question, turn?.answer],
      ["stopped", [{ kind: "text", text: "Hi" }], [{ kind: "text", text }]],
    );
  });

  it("stay when they are replaced, and name the turn that replaced them", () => {
    const turns = turnsOf([
      ...["a", "b", "c"].map((id) => done(id)),
      ...[done("d", "b"), done("d", "b"), done("e", "d")],
    ]);

    assert.deepEqual(
      turns.map(({ replacedBy }) => replacedBy),
      [undefined, 4, 4, 5, undefined],
    );
  });

  it("inherit instructions, and mark a change", () => {
    const turns = turnsOf(
      ["a", "b", "c"].map((id) => done(id)),
      [call("a", { instructions: "1" }), call("b"), call("b", { instructions: "2" }), call("c")],
    );

    assert.deepEqual(
      turns.map(({ instructions }) => instructions.map((one) => `${one.text} ${one.isChanged}`)),
      [["1 false"], ["1 false", "2 true"], ["2 false"]],
    );
  });

  it("add up the tokens that their calls report", () => {
    const usage = { inputTokens: 10, outputTokens: 2 };
    const calls = [call("a", usage), call("a", usage), call("a", { inputTokens: "9" }), call("b")];

    const turns = turnsOf([done("a"), done("b")], calls);

    assert.deepEqual(
      turns.map((turn) => tokensOf(turn.calls)),
      [{ input: 20, output: 4 }, undefined],
    );
  });

  it("keep the size or the link of a file, and not its content", () => {
    const parts = ["data:text/plain;base64,aGk=", "https://example.com/a"].map((url) => ({
      type: "file",
      mediaType: "text/plain",
      url,
    }));
    const file = { kind: "file", name: undefined, mediaType: "text/plain" };

    const [turn] = turnsOf([{ ...done("a"), question: { parts } }]);

    assert.deepEqual(turn?.question, [
      { ...file, bytes: 2, link: undefined },
      { ...file, bytes: undefined, link: "https://example.com/a" },
    ]);
  });
});

describe("the log of a stream", () => {
  it("counts malformed chunks, and goes on", () => {
    const piece = { type: "data-piece", data: { text: "{", index: 0, count: 1 } };
    const bad = [null, 1, "a", [], {}, { type: "data-piece" }, piece, done("../a")];
    const odd = {
      ...done("a"),
      question: { parts: [null, { type: "text", text: {} }] },
      answer: 1,
    };

    const { values, malformedCount } = logOf(readTurnChange, [...bad, odd]).snapshot();

    assert.equal(malformedCount, bad.length);
    assert.deepEqual([values[0]?.question, values[0]?.answer], [[], []]);
  });

  it("drops what a reset voids", () => {
    const log = logOf(readTurnChange, [done("a"), done("b")]);

    log.apply({ kind: "reset", position: 3, source: "other", from: 1 });
    log.apply({ kind: "reset", position: 4, source: "step", from: 2 });

    assert.deepEqual(
      log.snapshot().values.map(({ turn }) => turn),
      ["a"],
    );
  });

  it("names the key of encrypted chunks", () => {
    const log = logOf(readTurnChange, [{ $baton: "encoded:key-1::aGk=" }]);

    assert.deepEqual(log.snapshot(), { values: [], malformedCount: 0, keyId: "key-1" });
  });
});

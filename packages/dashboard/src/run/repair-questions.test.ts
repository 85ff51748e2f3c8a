import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { ANSWERS } from "../../../sdk/src/portable/retry-dangers.ts";
import type { Decisions, Question } from "../api/decisions.ts";
import type { RetryPlan } from "../gen/api.ts";
import { offeredAnswers, patternsOf, stillAsked } from "./repair-questions.ts";

const aQuestion = (step: string, others: Partial<Question> = {}): Question => ({
  ...{ step, hasSucceeded: true, isDiscarded: false, isRequired: true },
  danger: "maybe_reversed",
  ...{ idempotencyKey: null, answers: ANSWERS, answer: null, result: null },
  ...others,
});

/** @param unlisted the names of further questions, which have no answers */
const aPlan = (listed: readonly string[], unlisted: readonly string[] = []): RetryPlan => ({
  steps: unlisted.map((step) => ({
    ...{ step, idempotencyKey: null, isNewKey: false, danger: null, hasSucceeded: true },
    action: "decide",
  })),
  questions: listed.map((step) => aQuestion(step)),
  ...{ stepCount: unlisted.length, questionCount: listed.length + unlisted.length },
  ...{ questionsId: "q", summary: "", isKnown: true, warnings: [], repairCount: 0 },
});

const standing = (...steps: readonly string[]): Decisions =>
  new Map(steps.map((step) => [step, { answer: "happened", result: "", needsResult: false }]));

describe("the questions of a repair", () => {
  it("offers facts, orders only for a step that may run again, and nothing that the server would refuse", () => {
    const offered = (others: Partial<Question>, isRepeating = false) =>
      offeredAnswers(aQuestion("pay", others), isRepeating).join();

    assert.equal(offered({}), "happened,never_happened,reversed");
    assert.equal(offered({}, true), "happened,never_happened,reversed,again,keep");
    assert.equal(offered({ isDiscarded: true }), "happened,never_happened,reversed,again,keep");
    assert.equal(offered({ isDiscarded: true, answers: ["again", "not_happened"] }), "again");
  });

  it("offers patterns for the questions that a plan cannot list, and keeps the answered ones", () => {
    const plan = aPlan(["quote", "pay[0]", "pay[1]"], ["pay[2]", "refund"]);

    const patterns = patternsOf(plan, standing("mail~*")).map(({ pattern }) => pattern);

    assert.deepEqual(patterns, ["mail~*", "pay[*", "refund*"]);
    assert.deepEqual(patternsOf(aPlan(["pay[0]", "pay[1]"]), standing()), []);
  });

  it("forgets the answer to a question that has gone", () => {
    const plan = aPlan(["pay", "mail@01890a5d-ac96-774b-bcce-b302099a8057"]);

    const kept = stillAsked(standing("pay", "mail@*", "key", "key@*"), plan);

    assert.deepEqual([...kept.keys()], ["pay", "mail@*"]);
  });
});

/** The decisions in the body of a retry. */
import { ANSWERS, FACTS } from "@baton/sdk/internal";
import { Type, type Static } from "@fastify/type-provider-typebox";

import { exactJson } from "../../../base/json/exact-json.ts";
import type { GivenDecision } from "../../../workflows/repair-rules/domain/decisions.ts";
import { memberOf } from "../../http/json-body.ts";
import { payloadText, type WithPayloads } from "../../values/body-payloads.ts";
import { closed } from "../route.ts";

const Decision = closed({
  step: Type.String({ description: "As the plan names it, or a prefix and *." }),
  answer: Type.Enum(ANSWERS, { type: "string" }),
  result: Type.Optional(Type.Unknown({ description: "Of a step in doubt that has happened." })),
});

/** An ignored field. Python's SDK of 0.6 sends it with each retry and redrive, and an unknown field would be refused. */
export const requireDecisions = Type.Optional(Type.Boolean({ description: "Has no effect." }));

/** The fields with which the body of a repair answers its questions. */
export const decisionFields = {
  decisions: Type.Optional(
    Type.Array(Decision, {
      description:
        "About the steps whose action in the plan of the repair is decide. The repair is refused until each of them has a decision.",
    }),
  ),
  questionsId: Type.Optional(
    Type.String({
      description: "From the plan. A run that has other questions refuses the decisions.",
    }),
  ),
};

/** The `answer` of a dismissal. */
export const fact = Type.Optional(
  Type.Enum(FACTS, {
    type: "string",
    description: "What is true of the step's effect. Without it, a later repair asks.",
  }),
);

export const repairCount = Type.Optional(
  Type.Integer({
    minimum: 0,
    description: "From the plan. The call is refused if the run has accepted another repair since.",
  }),
);

/** Reads the decisions of a body. Numbers in their results stay exactly as they were written. */
export function decisionsOf(
  request: WithPayloads & {
    readonly body: { readonly decisions?: readonly Static<typeof Decision>[] };
  },
): readonly GivenDecision[] | undefined {
  const { body, bodyText } = request;
  if (body.decisions === undefined) return undefined;
  const exact = memberOf(exactJson(body, bodyText), "decisions");
  return body.decisions.map(({ step, answer }, index) => {
    const result = memberOf(Array.isArray(exact) ? exact[index] : undefined, "result");
    return {
      step,
      answer,
      result: result === undefined ? undefined : payloadText(request, result),
    };
  });
}

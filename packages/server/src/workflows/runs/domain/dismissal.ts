/** The unresolved steps of many runs. Callers dismiss the steps that they have listed, never a filter, which could match more by then. */
import { Type } from "typebox";

import { optional, resource, type View } from "../../../base/schema.ts";
import { UNRESOLVED_REASONS, type UnresolvedStep } from "./unresolved.ts";

export const UnresolvedReason = Type.Enum(UNRESOLVED_REASONS, { type: "string" });

const stepFields = {
  runId: Type.String({ format: "uuid" }),
  step: Type.String(),
  reason: UnresolvedReason,
  idempotencyKey: optional(Type.String()),
};

export const ListedStep = Type.Object(
  { ...stepFields, workflow: optional(Type.String({ description: "It is ignored." })) },
  { additionalProperties: false, description: "An unresolved step as it was listed." },
);
export type ListedStep = View<typeof ListedStep>;

export const UnresolvedPage = resource(
  {
    items: Type.Array(resource({ ...stepFields, workflow: Type.String() }), {
      description: "Those of the newest runs first. A page can be empty although another follows.",
    }),
    nextCursor: optional(Type.String()),
  },
  { $id: "UnresolvedPage" },
);
export type UnresolvedPageView = View<typeof UnresolvedPage>;

export const Dismissals = resource(
  {
    items: Type.Array(
      resource({
        runId: Type.String(),
        step: Type.String(),
        refusal: optional(Type.String({ description: "Why it was not dismissed." })),
      }),
      { description: "In the order of the request." },
    ),
  },
  { $id: "Dismissals" },
);
export type DismissalsView = View<typeof Dismissals>;

/**
 * Whether a step is still what the operator saw in the list. After a retry or an undo, the same name can stand for another effect or
 * another problem, which the operator would dismiss unseen.
 */
export function isAsListed(step: UnresolvedStep, listed: ListedStep): boolean {
  return step.reason === listed.reason && step.idempotencyKey === listed.idempotencyKey;
}

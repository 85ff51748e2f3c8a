import { Type } from "typebox";

import { instant, type View } from "../../../base/schema.ts";

export const SECRET_TASKS =
  "The tasks, `webhook:<name>` and `channel:<name>` that get the value. Empty: all of them.";

export const Secret = Type.Object(
  {
    name: Type.String(),
    tasks: Type.Array(Type.String(), { description: SECRET_TASKS }),
    updatedAt: instant(),
    updatedBy: Type.String(),
    usedBy: Type.Optional(
      Type.Array(Type.String(), {
        description: "In lists: each `channel:<name>` and `webhook:<name>` that refers to it.",
      }),
    ),
    warning: Type.Optional(
      Type.Unsafe<string | undefined>(
        Type.String({ description: "When a value is set: why it is risky." }),
      ),
    ),
  },
  { $id: "Secret", description: "Secret metadata. The value is never returned." },
);
export type SecretView = View<typeof Secret>;

import { Type } from "typebox";

import { instant, optional, resource, type View } from "../../../base/schema.ts";

export const UndeliveredItem = resource(
  {
    id: Type.String({ description: "Changes when a resend fails." }),
    loop: Type.String({ description: "The loop that gave it up." }),
    item: Type.String({ description: "Its kind and name." }),
    reason: optional(Type.String({ description: "Needs payloads:read." })),
    preview: optional(
      Type.String({ description: "The start of its content. Needs payloads:read." }),
    ),
    at: instant(),
    isResending: Type.Boolean({ description: "Whether it waits for its loop to send it again." }),
  },
  {
    $id: "UndeliveredItem",
    description: "A notification, event or broker message that was given up.",
  },
);
export type UndeliveredView = View<typeof UndeliveredItem>;

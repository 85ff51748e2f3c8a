import { Type } from "typebox";

import { instant, optional, resource, type View } from "../../../base/schema.ts";

export const Namespace = resource(
  { name: Type.String(), createdAt: instant() },
  { $id: "Namespace" },
);
export type NamespaceView = View<typeof Namespace>;

const quota = optional(Type.Integer({ minimum: 1 }));
export const Quota = Type.Object(
  { queuedMax: quota, runningMax: quota, submitsPerSecond: quota, storedBytesMax: quota },
  { additionalProperties: false },
);

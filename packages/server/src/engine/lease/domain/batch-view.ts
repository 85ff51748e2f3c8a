import { Type } from "typebox";

import { resource, type View } from "../../../base/schema.ts";
import { State } from "../../jobs/domain/job-view.ts";

export const AttemptBatch = resource({
  attempt: Type.Integer({ description: "The job's attempt that ran in it." }),
  size: Type.Integer(),
  failedCount: Type.Integer({ description: "Items that failed, timed out or were lost in it." }),
  others: Type.Array(resource({ jobId: Type.String({ format: "uuid" }), state: State }), {
    description:
      "Up to 10 other items with their present states: dead ones first, then those that failed in it.",
  }),
});
export type AttemptBatchView = View<typeof AttemptBatch>;

/** The schema of a risk as callers see it: one kind in one namespace, with its subjects and the commands that repair them. */
import { Type } from "typebox";

import { omitted } from "../../../base/payloads.ts";
import { instant, optional, resource, type View } from "../../../base/schema.ts";
import { PAUSABLE_KINDS } from "../../pauses/domain/pause.ts";
import { HARMS } from "./risks.ts";

const text = (description?: string) =>
  optional(Type.String({ ...(description && { description }) }));

const SuggestedCommandSchema = resource({
  summary: Type.String({ description: "What it does, and when it is safe." }),
  command: Type.String({ description: "For a shell." }),
  words: Type.Array(Type.String(), { description: "The same as the arguments of baton." }),
});
export type SuggestedCommandView = View<typeof SuggestedCommandSchema>;

const Subject = resource({
  name: Type.String({ description: "For people. Programs read the other fields." }),
  message: text("What is wrong with it."),
  detail: text("An error or a reason. Needs payloads:read."),
  count: Type.Integer({ description: "The jobs, runs or other items that it stands for." }),
  isCountExact: optional(
    Type.Boolean({ description: "Otherwise count and blockedCount are lower bounds." }),
  ),
  blockedCount: optional(Type.Integer({ description: "The jobs that wait for it." })),
  since: optional(instant()),
  jobId: text(),
  runId: text(),
  step: text(),
  task: text(),
  queue: text(),
  workflow: text(),
  codeVersion: text(),
  schedule: text(),
  limit: text(),
  key: text("Of the limit. Needs payloads:read."),
  event: text("The name of an app event."),
  eventId: text(),
  webhook: text(),
  worker: text(),
  server: text(),
  loop: text(),
  fingerprint: text("Of an error group."),
  pauseKind: optional(
    Type.Enum(PAUSABLE_KINDS, { type: "string", description: "What is paused under this name." }),
  ),
  id: text("Of an outbox entry, undelivered item, subscription, webhook delivery or stored value."),
  repairs: Type.Array(SuggestedCommandSchema, { description: "Alternatives." }),
  dismissal: optional(SuggestedCommandSchema),
});
export type SubjectView = View<typeof Subject>;

export const RiskSchema = resource(
  {
    kind: Type.String({ description: "Listed in docs/troubleshooting.md." }),
    harm: optional(
      Type.Enum(HARMS, {
        type: "string",
        description: "What is at stake. The list is sorted by it, in this order.",
      }),
    ),
    severity: Type.Enum(["error", "warning", "notice"], { type: "string" }),
    namespace: text("Absent: it concerns the installation."),
    cause: Type.String(),
    blocks: text("What cannot go on."),
    remedy: Type.String(),
    since: optional(instant("Of its oldest subject.")),
    count: Type.Integer({
      description: "The sum of all its subjects' counts. Counting is bounded.",
    }),
    isCountExact: optional(Type.Boolean({ description: "Otherwise count is a lower bound." })),
    subjects: Type.Array(Subject, { description: "The 10 that affect the most work." }),
    repairs: Type.Array(SuggestedCommandSchema, { description: "For many subjects at once." }),
  },
  { $id: "Risk", description: "Work of one kind that needs a person." },
);
export type RiskView = View<typeof RiskSchema>;

/** The fields that a caller without `payloads:read` does not get, because they can quote inputs. */
export const RISK_PAYLOADS = { subjects: { detail: omitted, key: omitted } };

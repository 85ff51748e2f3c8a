/** What executions publish, as jobs that event-worker.ts runs. */
import { z } from "zod";

import { withoutReferences } from "../../../base/secret-text.ts";
import { STATUS_TASK } from "../../../engine/jobs/domain/check-spec.ts";
import { EVENT_TASK } from "../../../engine/jobs/domain/new-job.ts";
import { Payload } from "./json-schemas.ts";
import type { SystemJob, TaskEnd } from "./system-call.ts";

/** What the operator has set up. */
export interface Publishing {
  /** Otherwise workers poll for KAFKA_PUBLISH. */
  readonly hasKafka: boolean;
  readonly hasWorkflowListener: boolean;
  /** Those that it gets. @default all */
  readonly workflowEvents?: readonly string[] | undefined;
  /** Also those of workflows that do not enable the listener, as Conductor's HTTP publisher does. */
  readonly hearsAllEnds?: boolean;
  /** Statuses of tasks that have a listener. */
  readonly taskStatuses: ReadonlySet<string>;
}

export const NO_PUBLISHING: Publishing = {
  hasKafka: false,
  hasWorkflowListener: false,
  taskStatuses: new Set(),
};

export type WorkflowEvent =
  | "STARTED"
  | "RERAN"
  | "RETRIED"
  | "PAUSED"
  | "RESUMED"
  | "RESTARTED"
  | "COMPLETED"
  | "TERMINATED"
  | "FINALIZED";

const filled = (error: string) => z.string({ error }).regex(/\S/, error);
const KEY_BITS: Readonly<Record<string, number>> = {
  "org.apache.kafka.common.serialization.StringSerializer": 0,
  "org.apache.kafka.common.serialization.IntegerSerializer": 32,
  "org.apache.kafka.common.serialization.LongSerializer": 64,
};

/** The input of a job for a KAFKA_PUBLISH. Strict, so that no EVENT looks like it. */
export const KafkaPublish = z.strictObject({
  kafkaPublish: z.object(
    {
      bootStrapServers: filled("No boot strap servers specified"),
      topic: filled("Missing Kafka topic").regex(/^[\w.-]{1,249}$/, "Invalid Kafka topic"),
      value: z.custom((value) => value !== undefined && value !== null, "Missing Kafka value"),
      key: z.unknown().optional(),
      keySerializer: z
        .enum(Object.keys(KEY_BITS), "keySerializer must be Kafka's for strings, integers or longs")
        .nullish(),
      headers: Payload.nullish(),
    },
    "Missing Kafka request: the input needs the object kafka_request",
  ),
});

/** The bytes that a serializer of Kafka makes of a key; undefined if it is no number of that size. */
export function kafkaKey(text: string, serializer: string | null | undefined): Buffer | undefined {
  const bits = KEY_BITS[serializer ?? ""] ?? 0;
  if (bits === 0) return Buffer.from(text);
  if (!/^-?\d{1,19}$/.test(text) || BigInt.asIntN(bits, BigInt(text)) !== BigInt(text))
    return undefined;
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(BigInt(text));
  return bytes.subarray(8 - bits / 8);
}

/** The job of a KAFKA_PUBLISH, or the task's end if its input is not valid. The job's result is the task's output. */
export function kafkaCall(input: object): SystemJob | TaskEnd {
  const kafkaPublish = "kafka_request" in input ? input.kafka_request : undefined;
  const { data, error } = KafkaPublish.safeParse({ kafkaPublish });
  if (data !== undefined) return { task: EVENT_TASK, input: data };
  return { status: "FAILED", output: {}, reason: error.issues[0]?.message };
}

/** The input of a job for a status listener. */
export const StatusChange = z.union([
  z.object({ event: z.string(), execution: Payload }),
  z.object({ task: Payload }),
]);
export type StatusChange = z.infer<typeof StatusChange>;

/** @param execution as `GET /workflow/{id}` shows it at this moment, without tasks @returns undefined if no listener wants it */
export function workflowStatusJob(
  { hasWorkflowListener, workflowEvents }: Publishing,
  event: WorkflowEvent,
  execution: object,
): SystemJob | undefined {
  if (!hasWorkflowListener || workflowEvents?.includes(event) === false) return undefined;
  const unused = { workflowDefinition: undefined, variables: undefined };
  return statusJob({ event, execution: { ...execution, ...unused } });
}

/** @param task as `GET /tasks/{id}` shows it at this moment */
export function taskStatusJob(task: object): SystemJob {
  return statusJob({ task: { ...task, taskDefinition: undefined } });
}

/** Listeners get the references to secrets, not their values. */
function statusJob(input: StatusChange): SystemJob {
  return { task: STATUS_TASK, input: withoutReferences(input, JSON.stringify(input)) };
}

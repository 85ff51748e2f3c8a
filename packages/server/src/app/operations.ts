/** The one set of operations behind all APIs. An API translates names and shapes, and calls one of them. */
import { ACCESS_OPERATIONS } from "../access/module.ts";
import { APP_EVENT_OPERATIONS } from "../app-events/module.ts";
import type { AppError } from "../base/errors.ts";
import type { Bound } from "../base/operation.ts";
import { ENGINE_OPERATIONS } from "../engine/module.ts";
import { HOMES } from "../homes/operations/homes.ts";
import { CHANNELS } from "../notifications/operations/channels.ts";
import { SCHEDULE_OPERATIONS } from "../schedules/module.ts";
import { STREAMS } from "../streams/operations/streams.ts";
import { VALUES } from "../values/operations/values.ts";
import { WEBHOOKS } from "../webhooks/operations/webhooks.ts";
import { WORKFLOW_OPERATIONS } from "../workflows/module.ts";
import type { RequestRecord } from "./dispatch/request-record.ts";
import type { RepeatableRequest } from "./domain/request-record.ts";
import { APP_OPERATIONS } from "./module.ts";

export const DECLARATIONS = {
  ...ENGINE_OPERATIONS,
  ...SCHEDULE_OPERATIONS,
  ...WORKFLOW_OPERATIONS,
  ...VALUES,
  ...CHANNELS,
  ...WEBHOOKS,
  ...APP_EVENT_OPERATIONS,
  ...STREAMS,
  ...ACCESS_OPERATIONS,
  ...HOMES,
  ...APP_OPERATIONS,
};

export type OperationName = keyof typeof DECLARATIONS;

/** Bound to a caller and a namespace. */
export interface Operations extends Bound<typeof DECLARATIONS> {
  readonly callerName: string;
  readonly namespace: string;
  /** Why this is not the home of the namespace, for APIs that would answer without an operation. */
  readonly homeRefusal?: AppError;
  /**
   * Why the caller may call none of these, whatever the arguments are. The audit log records the refusal.
   *
   * @param object the name or id that the call is about
   */
  refusalOf(names: readonly OperationName[], object: string | undefined): AppError | undefined;
  /** Records in the audit log that an API has denied a call by a rule of its own. */
  noteDenied(name: OperationName, object: string): void;
  /** The record of a request of this caller in this namespace. It needs no permission, because it holds only what the caller was told. */
  requestRecord(request: RepeatableRequest): RequestRecord;
}

/** The jobs of a submit. An SDK has escaped the text of their inputs, and any other caller has not. */
import type { JobSpec as JobSpecMessage } from "@baton/sdk/contract";

import type { JobSpec } from "../../../engine/jobs/domain/job-spec.ts";
import {
  inStoredForm,
  jobSpecFromMessage,
  jobSpecsFromMessages,
} from "../../../requests/job-spec-message.ts";
import type { ReadSpecs } from "../../../requests/read-each.ts";
import { isPlainPeer } from "../../values/plain-peer.ts";
import type { IncomingCall } from "../entrance-request.ts";

type Call = Pick<IncomingCall, "metadata">;

/** @throws AppError as {@link jobSpecFromMessage} */
export function jobOfCall(call: Call, message: JobSpecMessage, payloadBytesMax: number): JobSpec {
  const spec = jobSpecFromMessage(message, payloadBytesMax);
  return isPlainPeer(call) ? spec : inStoredForm(spec);
}

/** @throws AppError as {@link jobSpecsFromMessages} */
export function jobsOfCall(
  call: Call,
  messages: readonly JobSpecMessage[],
  payloadBytesMax: number,
): ReadSpecs<JobSpec> {
  const read = jobSpecsFromMessages(messages, payloadBytesMax);
  return isPlainPeer(call) ? read : { ...read, specs: read.specs.map(inStoredForm) };
}

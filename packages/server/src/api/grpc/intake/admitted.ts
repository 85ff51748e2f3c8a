/** Hands the authenticated caller from the gate to the handler of a call. */
import assert from "node:assert/strict";

import type { Metadata } from "@grpc/grpc-js";

import type { Operations } from "../../../app/operations.ts";
import type { IncomingCall } from "../entrance-request.ts";

/** Keyed by the call's metadata, because that is the only object that grpc-js passes from an interceptor to a handler. */
const admitted = new WeakMap<Metadata, Operations>();

export function noteAdmitted({ metadata }: IncomingCall, operations: Operations): void {
  admitted.set(metadata, operations);
}

/** The operations of the caller that the gate has authenticated. */
export function operationsOf({ metadata }: IncomingCall): Operations {
  const operations = admitted.get(metadata);
  assert(operations !== undefined, "the call has not passed the gate");
  return operations;
}

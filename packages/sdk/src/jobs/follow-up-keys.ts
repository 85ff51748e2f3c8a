/** Gives an idempotency key or id to whatever a handler creates or sends without one. All such calls of a client pass through here. */
import { BatonError } from "../base/errors.ts";
import { EmitRequest } from "../gen/baton/v1/app_event.ts";
import { JobSpec } from "../gen/baton/v1/job.ts";
import { SendMessageRequest, SignalRunRequest, StartRunRequest } from "../gen/baton/v1/workflow.ts";
import { callingFollowUps } from "../portable/calling-handler.ts";
import { withoutGivenSecrets } from "./given-secrets.ts";

interface Kind<Request> {
  readonly name: string;
  /** The request's field for the key. It is empty unless the caller has given a key. */
  readonly field: keyof Request & string;
  /** Encodes the parts of a request that are the same in every attempt. These bytes identify the call. */
  readonly lasting: (request: Request, namespace: string) => { finish(): Uint8Array };
}

/** Blanks the fields that can differ between two attempts of the same call. */
const CHANGING = {
  ...{ delayMs: undefined, runAt: undefined, deadlineMs: undefined },
  ...{ priority: undefined, traceParent: "", startedBy: undefined },
};

export const JOB: Kind<JobSpec> = {
  name: "job",
  field: "idempotencyKey",
  lasting: (job, namespace) =>
    JobSpec.encode({ ...withoutGivenSecrets(job, namespace), ...CHANGING }),
};

export const RUN: Kind<StartRunRequest> = {
  name: "run",
  field: "idempotencyKey",
  lasting: (run) => StartRunRequest.encode({ ...run, ...CHANGING }),
};

export const SIGNAL: Kind<SignalRunRequest> = {
  name: "signal",
  field: "signalId",
  lasting: (signal) => SignalRunRequest.encode({ ...signal, ...CHANGING }),
};

export const MESSAGE: Kind<SendMessageRequest> = {
  name: "message",
  field: "id",
  lasting: ({ to, ...message }) =>
    SendMessageRequest.encode({
      ...message,
      ...CHANGING,
      to: to && { ...to, start: to.start && { ...to.start, ...CHANGING } },
    }),
};

export const EVENT: Kind<EmitRequest> = {
  name: "event",
  field: "id",
  lasting: (event) => EmitRequest.encode({ ...event, ...CHANGING }),
};

/** Adds the key of the request at this index, unless middleware has given it one meanwhile. */
type AddKey<Request> = (request: Request, index?: number) => Request;

/** Calls `send` with a function that adds the keys to the requests. Outside of a handler, no keys are added. */
export function withFollowUpKeys<Request, Answer>(
  kind: Kind<Request>,
  { namespace, isInOutbox = false }: { readonly namespace: string; readonly isInOutbox?: boolean },
  requests: readonly Request[],
  send: (keyed: AddKey<Request>) => Promise<Answer>,
): Promise<Answer> {
  const followUps = callingFollowUps();
  if (followUps === undefined) return send((request) => request);
  const { name, field, lasting } = kind;
  const taken = requests
    .map((request) => (request[field] === "" ? lasting(request, namespace).finish() : undefined))
    .map((bytes) => bytes && followUps.take(`${namespace} ${name}`, bytes, isInOutbox));
  return send((request, index = 0) => {
    const key = taken[index]?.key;
    return key === undefined || request[field] !== "" ? request : { ...request, [field]: key };
  }).catch((error: unknown) => {
    // The failed call may have taken effect, so its keys are given back: a retry with new keys would take effect twice. The exception is an
    // ask that ends with `no_reply`. It was delivered, so the next ask is a new message.
    if (!(error instanceof BatonError && error.code === "no_reply"))
      for (const one of taken) one?.giveBack();
    throw error;
  });
}

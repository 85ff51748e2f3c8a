/** Gives an idempotency key or id to whatever a handler creates or sends without one. All such calls of a client pass through here. */
import { EmitRequest } from "../gen/baton/v1/app_event.ts";
import { JobSpec } from "../gen/baton/v1/job.ts";
import { SendMessageRequest, SignalRunRequest, StartRunRequest } from "../gen/baton/v1/workflow.ts";
import { callingFollowUps, CHANGING, givingKeysBack } from "../portable/calling-handler.ts";
import { withoutGivenSecrets } from "./given-secrets.ts";

interface Kind<Request> {
  readonly name: string;
  /** The request's field for the key. It is empty unless the caller has given a key. */
  readonly field: keyof Request & string;
  /** Encodes the parts of a request that are the same in every attempt. These bytes identify the call. */
  readonly lasting: (request: Request, namespace: string) => { finish(): Uint8Array };
}

/** The requests also say from which attempt they come. */
const OF_ATTEMPT = { ...CHANGING, traceParent: "", startedBy: undefined };

export const JOB: Kind<JobSpec> = {
  name: "job",
  field: "idempotencyKey",
  lasting: (job, namespace) =>
    JobSpec.encode({ ...withoutGivenSecrets(job, namespace), ...OF_ATTEMPT }),
};

export const RUN: Kind<StartRunRequest> = {
  name: "run",
  field: "idempotencyKey",
  lasting: (run) => StartRunRequest.encode({ ...run, ...OF_ATTEMPT }),
};

export const SIGNAL: Kind<SignalRunRequest> = {
  name: "signal",
  field: "signalId",
  lasting: (signal) => SignalRunRequest.encode({ ...signal, ...OF_ATTEMPT }),
};

export const MESSAGE: Kind<SendMessageRequest> = {
  name: "message",
  field: "id",
  lasting: ({ to, ...message }) =>
    SendMessageRequest.encode({
      ...message,
      ...OF_ATTEMPT,
      to: to && { ...to, start: to.start && { ...to.start, ...OF_ATTEMPT } },
    }),
};

export const EVENT: Kind<EmitRequest> = {
  name: "event",
  field: "id",
  lasting: (event) => EmitRequest.encode({ ...event, ...OF_ATTEMPT }),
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
  const call = send((request, index = 0) => {
    const key = taken[index]?.key;
    return key === undefined || request[field] !== "" ? request : { ...request, [field]: key };
  });
  return givingKeysBack(taken, call);
}

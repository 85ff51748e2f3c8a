/** Reads the request of a step that sends to, asks or joins another run. See docs/protocol.md. */
import { RUN_OPTIONS } from "@baton/sdk/internal";
import { z } from "zod";

import { AppError } from "../../../base/errors.ts";
import { show } from "../../../base/names.ts";
import { isPermitted, type Caller, type Permission } from "../../../base/scope.ts";
import { checkAddress, checkMessage, startOf, type Outgoing } from "../../runs/domain/message.ts";

const json = z
  .unknown()
  .optional()
  .transform((value) => JSON.stringify(value ?? null));

const Start = z.strictObject({
  input: json,
  version: z.int32().min(1).optional(),
  correlationId: z.string().optional(),
  tags: z.array(z.string()).optional(),
  limit: z.strictObject({ key: z.string(), count: z.int() }).optional(),
  whenFull: z.enum(RUN_OPTIONS.whenFull.choices).optional(),
  delayMs: z.int().optional(),
  runAt: z.iso.datetime({ offset: true }).optional(),
});

const Request = z.strictObject({
  runId: z.string().optional(),
  workflow: z.string().default(""),
  key: z.string().default(""),
  start: Start.optional(),
  name: z.string().default(""),
  payload: json,
  id: z.string().optional(),
  timeoutMs: z.int().min(0).max(RUN_OPTIONS.delayMs.max).optional(),
});

const PERMISSIONS: Readonly<Record<Outgoing["kind"], readonly Permission[]>> = {
  send: ["runs:signal"],
  ask: ["runs:signal", "payloads:read"],
  join: ["runs:read", "payloads:read"],
};

/**
 * Validates the request, and checks that the worker has the permissions that a client would need for the same call.
 *
 * @throws AppError invalid_argument, payload_too_large, permission_denied, run_not_found
 */
export function readOutgoing(
  kind: Outgoing["kind"],
  sent: { readonly request?: unknown; readonly idempotencyKey?: string | undefined },
  caller: Caller,
  payloadBytesMax: number,
): { readonly outgoing: Outgoing; readonly forMs: number | undefined; readonly waitsFor: string } {
  const { data, error } = Request.safeParse(sent.request);
  if (data === undefined) {
    const { path = [], message = "" } = error.issues[0] ?? {};
    throw new AppError("invalid_argument", `${path.join(".") || "request"}: ${message}`);
  }
  // The message's id defaults to the step's idempotency key, so that the receiver drops the duplicate if a retry sends it again.
  const { runId, name, payload, id = sent.idempotencyKey ?? "", timeoutMs, ...keyed } = data;
  const to = runId ?? keyed;
  const needed = PERMISSIONS[kind].concat(startOf(to) ? "runs:start" : []);
  // An identity that is restricted to tasks is refused whatever its permissions are, because this step could reach the runs of any
  // workflow.
  if (caller.tasks !== undefined || !needed.every((one) => isPermitted(caller, one)))
    throw new AppError(
      "permission_denied",
      `The worker's identity ${JSON.stringify(caller.name)} needs ${needed.join(" and ")} without a restriction to tasks.`,
    );
  const outgoing =
    kind === "join"
      ? { kind, to }
      : { kind, to, name, payload, id, isIdDerived: data.id === undefined };
  if (outgoing.kind !== "join") checkMessage(outgoing, payloadBytesMax);
  else if (startOf(to) === undefined) checkAddress(to);
  else throw new AppError("invalid_argument", "join takes no start. Use ctx.call or ctx.send.");
  const run = runId ?? `of ${show(keyed.workflow)} with the key ${show(keyed.key)}`;
  const awaited = {
    send: `the delivery of ${show(name)} to`,
    ask: `the reply to ${show(name)} from`,
    join: "the end of",
  };
  return { outgoing, forMs: timeoutMs, waitsFor: `${awaited[kind]} the run ${run}` };
}

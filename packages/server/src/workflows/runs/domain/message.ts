/**
 * The types and checks of messages and their addresses. The features `mailboxes` and `messages` store and deliver them. docs/messages.md
 * is the specification.
 */
import { hash } from "node:crypto";

import { opaqueValuesIn, type OptionValues, type RUN_OPTIONS } from "@baton/sdk/internal";

import { AppError } from "../../../base/errors.ts";
import { isUuid } from "../../../base/job-id.ts";
import { contentOf } from "../../../base/json/fingerprints.ts";
import { areOtherClasses, withoutUnsetFields } from "../../../base/json/type-notes.ts";
import { KEY_CHARACTERS_MAX } from "../../../base/limits.ts";
import { checkText, checkWorkName, show, type SpecProblem } from "../../../base/names.ts";
import { refuse } from "../../../base/pages.ts";
import { checkRunOptions } from "../../../engine/jobs/domain/check-spec.ts";
import type { Started } from "../../../engine/jobs/domain/started-by.ts";

/** The id of a run, or its unique key. */
export type Address = string | KeyAddress;

export interface KeyAddress {
  readonly workflow: string;
  readonly key: string;
  /** Starts a run if the key has no unfinished one. */
  readonly start?: KeyedStart | undefined;
}

export interface KeyedStart extends Omit<OptionValues<typeof RUN_OPTIONS>, "runAt"> {
  /** JSON text. */
  readonly input: string;
  /** The caller has run the validator of the workflow's input. */
  readonly isValidated?: boolean | undefined;
  /** Text once it has been stored. */
  readonly runAt?: Date | string | undefined;
  readonly traceParent?: string | undefined;
  /** See the message `StartRunRequest`. */
  readonly eventsAfterMs?: number | undefined;
}

export interface Message extends Started {
  readonly to: Address;
  readonly name: string;
  /** JSON text. */
  readonly payload: string;
  /** An address takes one message of each id. @default a new one */
  readonly id?: string | undefined;
  /**
   * The id is derived from a function's step or a webhook's delivery, whose repeat can compute another payload. Such a repeat is no
   * `idempotency_conflict`.
   */
  readonly isIdDerived?: boolean | undefined;
  /** For the run that the message starts: see `RunRequest`. */
  readonly mayLackLimitKey?: boolean | undefined;
}

/**
 * Whether the payload of a repeated message is known to differ from the first one. A wrong "yes" would fail an honest retry with
 * `idempotency_conflict`, so the same content in another spelling, or with unset fields, counts as equal.
 */
export function isOtherPayload(first: string, repeat: string): boolean {
  if (first === repeat) return false;
  // The payload of a message with a generated id is encrypted without a fingerprint of its content, so it cannot be compared.
  const isHidden = [first, repeat]
    .flatMap(opaqueValuesIn)
    .some(({ keyId, fingerprint, stored }) => keyId !== "" && fingerprint === (stored?.hash ?? ""));
  // An SDK can note the class of a message in its payload, such as `Approved` or `Declined`. The tests below compare only fields. Without
  // this one, a decline with the same id and fields as an earlier approval would be confirmed as its repeat, although the run has only the
  // approval.
  if (areOtherClasses(first, repeat)) return true;
  if (isHidden || contentOf(first) === contentOf(repeat)) return false;
  return contentOf(withoutUnsetFields(first)) !== contentOf(withoutUnsetFields(repeat));
}

export interface Sent {
  readonly runId: string;
  readonly isStarted: boolean;
}

export interface AskOptions {
  readonly waitMs?: number | undefined;
  /** Ends the wait. */
  readonly signal?: AbortSignal | undefined;
  /** The id of a receipt to commit with the message. */
  readonly requestId?: string | undefined;
  /** Only waits for the reply to an earlier message with this id. Webhooks set it, which send first and wait in a second call. */
  readonly isSent?: boolean | undefined;
}

/** How long one call waits for a reply: below the idle timeouts of load balancers. */
export const ASK_WAIT_MS = { default: 30_000, max: 60_000 };

export interface Asked {
  readonly runId: string;
  readonly isReplied: boolean;
  /** JSON text. */
  readonly reply?: string | undefined;
}

/** The request of an outgoing step: a function's `ctx.send`, `ctx.ask` or `ctx.join`. */
export type Outgoing =
  | ({ readonly kind: "send" | "ask"; readonly id: string } & Message)
  | { readonly kind: "join"; readonly to: Address };

/** Large enough for the idempotency key of a step, which is the default id of `ctx.send`. */
const ID_CHARACTERS_MAX = 300;

export function keyHashOf(namespaceId: number, { workflow, key }: KeyAddress): string {
  return hash("sha256", JSON.stringify([namespaceId, workflow, key]), "base64");
}

/** @throws AppError invalid_argument */
export function oneAddress({
  runId = "",
  workflow = "",
  key = "",
  start,
}: Partial<KeyAddress> & { readonly runId?: string }): Address {
  if (runId === "" && workflow !== "") return { workflow, key, start };
  if (runId !== "" && workflow + key === "" && start === undefined) return runId;
  throw new AppError("invalid_argument", "An address needs either runId, or workflow and key.");
}

export function startOf(to: Address): KeyedStart | undefined {
  return typeof to === "string" ? undefined : to.start;
}

export function addressNotFound(to: Address): AppError {
  if (typeof to === "string")
    return new AppError("run_not_found", `Run ${to} not found.`, { runId: to });
  const { workflow, key } = to;
  const message = `No run of ${show(workflow)} has the key ${show(key)}.`;
  return new AppError("run_not_found", message, { workflow, key });
}

/** @throws AppError invalid_argument, payload_too_large, run_not_found */
export function checkMessage({ to, name, id, payload }: Message, bytesMax: number): void {
  refuse(checkFilled("name", name) ?? checkFilled("id", id, ID_CHARACTERS_MAX));
  // A message reaches a wait as a signal, and signals with this prefix decide approvals. A message stays in the mailbox until a step of a
  // graph waits for it, so it could approve a request that is made later, and that no approver has seen. That danger is only for an approval
  // without `approvers`: a message has no sender, so `requireApprover` would refuse it for any other.
  if (name.startsWith("approval:"))
    refuse({ field: "name", message: "A message cannot decide an approval. Use approve." });
  checkAddress(to);
  for (const [field, text = ""] of Object.entries({ payload, input: startOf(to)?.input })) {
    const bytes = Buffer.byteLength(text);
    if (bytes <= bytesMax) continue;
    const message = `${field} must be at most ${bytesMax} bytes, got ${bytes}`;
    throw new AppError("payload_too_large", message, { field, bytes, bytesMax });
  }
}

/** @throws AppError invalid_argument, run_not_found */
export function checkAddress(to: Address): void {
  if (typeof to === "string") {
    if (!isUuid(to)) throw addressNotFound(to);
    return;
  }
  const { workflow, key, start } = to;
  refuse(checkWorkName("workflow", workflow) ?? checkFilled("key", key));
  if (start === undefined) return;
  for (const field of ["idempotencyKey", "debounce", "uniqueKey", "onConflict"] as const)
    if (start[field] !== undefined)
      refuse({
        field,
        message: `start takes no ${field}: the key and the message's id deduplicate`,
      });
  const runAt = start.runAt === undefined ? undefined : new Date(start.runAt);
  refuse(checkRunOptions({ ...start, runAt }));
}

function checkFilled(
  field: string,
  text: string | undefined,
  charactersMax: number = KEY_CHARACTERS_MAX,
): SpecProblem | undefined {
  if (text === "") return { field, message: `${field} must not be empty` };
  return checkText(field, text, charactersMax);
}

/** Messages to runs, and their addresses. See docs/messages.md. */
import { refuse } from "../base/errors.ts";
import { checkOptionNames } from "../base/option-names.ts";
import { shown } from "../base/shown.ts";
import type { RunOptions } from "../gen/options.ts";
import type { Workflow } from "./typed-workflow.ts";

/** The id of a run, or its unique key. */
export type RunAddress = string | KeyAddress;

export interface KeyAddress {
  readonly workflow: string | Workflow;
  readonly key: string;
  /** If the key has no unfinished run, starts a run in the same transaction that stores the message. */
  readonly start?: KeyedStart | undefined;
}

export interface KeyedStart extends Omit<
  RunOptions,
  "idempotencyKey" | "debounce" | "uniqueKey" | "onConflict"
> {
  /** @default null */
  readonly input?: unknown;
}

export interface RunMessage {
  readonly name: string;
  /** @default null */
  readonly payload?: unknown;
  /** Deduplicates messages to the same address. @default a new id; in a function, the idempotency key of the step */
  readonly id?: string | undefined;
}

export interface SentMessage {
  readonly runId: string;
  /** The message has started a run. */
  readonly isStarted: boolean;
}

/** The name of the workflow, and the key. @throws BatonError invalid_argument */
export function readKeyAddress(to: KeyAddress): {
  readonly workflow: string;
  readonly key: string;
} {
  const workflow = typeof to?.workflow === "string" ? to.workflow : to?.workflow?.name;
  if (typeof workflow !== "string" || typeof to.key !== "string")
    refuse(
      `an address must be the id of a run, or { workflow, key } with a text as key, got ${shown(to)}`,
    );
  checkOptionNames(to, ["workflow", "key", "start"]);
  if (to.start !== undefined && (typeof to.start !== "object" || to.start === null))
    refuse(`start must be an object such as { input }, got ${shown(to.start)}`);
  return { workflow, key: to.key };
}

/** @throws BatonError invalid_argument */
export function checkRunMessage(message: RunMessage): void {
  if (typeof message?.name !== "string") refuse("a message needs a name, as in { name, payload }");
  checkOptionNames(message, ["name", "payload", "id"]);
  if (message.id !== undefined && (typeof message.id !== "string" || message.id === ""))
    refuse(`the id of a message must be a text that is not empty, got ${shown(message.id)}`);
}

/** The client's methods for messages and published state. Each message has an id, so a call can be retried after a lost response. */
import { randomUUID } from "node:crypto";

import { BatonError } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
import { withTimeout } from "../base/timeout.ts";
import type * as wire from "../gen/baton/v1/workflow.ts";
import { MESSAGE, withFollowUpKeys } from "../jobs/follow-up-keys.ts";
import { parseTrusted } from "../jobs/from-wire.ts";
import { readWaitOptions, type ResultOptions } from "../jobs/job-handle.ts";
import { refuseTransaction } from "../outbox/misplaced.ts";
import { entryOfMessage } from "../outbox/new-entry.ts";
import {
  hasTransaction,
  writeEntry,
  type InTransaction,
  type OutboxHandle,
} from "../outbox/transaction.ts";
import { checkMessage, checkText } from "../transport/check-message.ts";
import type { Services } from "../transport/services.ts";
import { callUnary, type CallLimits } from "../transport/unary.ts";
import { encoded } from "../values/client-values.ts";
import {
  checkRunMessage,
  readKeyAddress,
  type KeyAddress,
  type KeyedStart,
  type RunAddress,
  type RunMessage,
  type SentMessage,
} from "./run-address.ts";
import { callingJob } from "../transport/outage-wait.ts";

export interface RunMessages {
  /** Gives a message to a run; with `{ tx }`, through the outbox of your transaction. A relay then sends it after the commit. */
  send(to: RunAddress, message: RunMessage, options: InTransaction): Promise<OutboxHandle>;
  /**
   * Gives a message to a run, which buffers it until a step reads it. Resolves after the commit.
   *
   * @throws BatonError run_not_found, run_finished, resource_exhausted while the buffer is full; with `start`, the errors of `runs.start`
   */
  send(to: RunAddress, message: RunMessage): Promise<SentMessage>;
  /**
   * Sends a message to a function, and waits for its reply. A repeat with the same id gets the same reply.
   *
   * @throws BatonError no_reply; deadline_exceeded after `timeoutMs`, with `details.messageId` (the message stays); those of `send`
   */
  ask<Reply = unknown>(
    to: RunAddress,
    message: RunMessage,
    options?: ResultOptions,
  ): Promise<Reply>;
  /** The value that a run has published under this name. A key addresses its latest run. @throws BatonError run_not_found */
  state<Value = unknown>(to: RunAddress, name: string): Promise<Value | undefined>;
}

interface Starts {
  readonly startRequest: (
    workflow: KeyAddress["workflow"],
    input: unknown,
    options: Omit<KeyedStart, "input">,
  ) => Promise<wire.StartRunRequest>;
  /** Calls `send`. If the server does not know the workflow yet, registers the definition and calls `send` again. */
  readonly withWorkflow: <Answer>(
    workflow: KeyAddress["workflow"],
    send: () => Promise<Answer>,
  ) => Promise<Answer>;
}

/** How long one long poll for a reply lasts. A server may not notice before then that its caller has left. */
const WAIT_MS = 10_000;

export function makeRunMessages(
  services: Services,
  limits: CallLimits,
  { startRequest, withWorkflow }: Starts,
): RunMessages {
  const { runs, parseJson, values: opaque } = services;
  const { codec, namespace } = services.connection;
  const repeated = { ...limits, repeat: "idempotent" } as const;
  const requestOf = async (
    to: RunAddress,
    message: RunMessage,
  ): Promise<wire.SendMessageRequest> => {
    checkRunMessage(message);
    const { name, payload = null, id = "" } = message;
    const request = {
      to: addressOf(to),
      name,
      id,
      startedBy: callingJob(),
      // This field is not sent. It makes a codec add a fingerprint, with which the server compares a repeated message to the first.
      idempotencyKey: message.id,
      payload: Buffer.from(jsonText("payload", payload)),
    };
    if (typeof to !== "string" && to.start !== undefined) {
      const { input, ...options } = to.start;
      request.to.start = await startRequest(to.workflow, input, options);
    }
    checkMessage(request);
    return request;
  };
  const withId = <Answer>(
    request: wire.SendMessageRequest,
    isInOutbox: boolean,
    call: (request: wire.SendMessageRequest) => Promise<Answer>,
  ): Promise<Answer> =>
    withFollowUpKeys(MESSAGE, { namespace, isInOutbox }, [request], (keyed) =>
      call({ ...request, id: keyed(request).id || randomUUID() }),
    );
  function send(to: RunAddress, message: RunMessage, options: InTransaction): Promise<OutboxHandle>;
  function send(to: RunAddress, message: RunMessage): Promise<SentMessage>;
  async function send(
    to: RunAddress,
    message: RunMessage,
    options?: InTransaction,
  ): Promise<SentMessage | OutboxHandle> {
    const given = await requestOf(to, message);
    if (hasTransaction(options))
      return withId(given, true, async (request) =>
        writeEntry(
          services.connection,
          options.tx,
          entryOfMessage(await encoded(request, codec), namespace),
        ),
      );
    refuseTransaction("send", options);
    return withId(given, false, (request) =>
      opaque.sendOne(request, (sealed) =>
        withWorkflow(workflowOf(to), () => callUnary(services, runs.send, sealed, repeated)),
      ),
    );
  }
  /** @returns undefined once the signal is aborted */
  const awaitReply = async (
    to: RunAddress,
    given: wire.SendMessageRequest,
    signal: AbortSignal,
  ) => {
    const request = { ...given, waitMs: WAIT_MS };
    const call = { ...repeated, signal, timeoutMs: limits.timeoutMs + WAIT_MS };
    try {
      return await opaque.send(
        [request],
        async ([sealed = request]) => {
          for (;;) {
            const asked = await withWorkflow(workflowOf(to), () =>
              callUnary(services, runs.ask, sealed, call),
            );
            if (asked.isReplied) return asked;
          }
        },
        signal,
      );
    } catch (error) {
      if (signal.aborted) return undefined;
      throw error;
    }
  };
  return {
    send,
    ask: async <Reply>(to: RunAddress, message: RunMessage, options: ResultOptions = {}) => {
      refuseTransaction("ask", options);
      const wait = readWaitOptions(options);
      const { request, answer } = await withId(
        await requestOf(to, message),
        false,
        async (sent) => ({
          request: sent,
          answer: await withTimeout(wait, (signal) => awaitReply(to, sent, signal)),
        }),
      );
      if (answer !== undefined)
        return services.exact("reply", parseTrusted<Reply>(answer.reply, "reply", parseJson));
      throw new BatonError(
        "deadline_exceeded",
        `no reply to ${request.name} within ${wait.timeoutMs} ms; the run may still handle it, so ask again with the id ${request.id}`,
        { messageId: request.id, timeoutMs: wait.timeoutMs },
      );
    },
    state: async <Value>(to: RunAddress, name: string) => {
      checkText("name", name);
      const request = { to: addressOf(to), name };
      checkMessage(request);
      const { values } = await callUnary(services, runs.getState, request, {
        ...limits,
        repeat: "safe",
      });
      const found = values.find((one) => one.name === name);
      return found && services.exact("state", parseTrusted<Value>(found.value, "state", parseJson));
    },
  };
}

/** Converts an address to its wire form, and leaves out its `start`. @throws BatonError invalid_argument */
export function addressOf(to: RunAddress): wire.RunAddress {
  const given = typeof to === "string" ? { runId: to } : readKeyAddress(to);
  return { runId: "", workflow: "", key: "", start: undefined, ...given };
}

function workflowOf(to: RunAddress): KeyAddress["workflow"] {
  return typeof to === "string" ? "" : to.workflow;
}

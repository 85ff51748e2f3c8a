/** What an event source can do. The key of its message makes each call safe to repeat. */
import { escapeOpaque } from "@baton/sdk/internal";
import type { SourceContext, SourceMessage } from "@baton/sdk";

import { brokerEventOf } from "../api/rest/app-events/broker-event.ts";
import type { Entrance } from "../app/entrance.ts";
import type { Operations } from "../app/operations.ts";
import { AppError, ERRORS } from "../base/errors.ts";
import { PROCESS_BUDGET } from "../base/memory/memory-budget.ts";
import { messageBytesOf } from "../base/memory/message-bytes.ts";
import type { Caller } from "../base/scope.ts";
import { bodyText, jobOfBody } from "./job-of-body.ts";

/** @param plugin the caller's name, as the audit log has it */
export function sourceCalls(
  entrance: Pick<Entrance, "enterAs">,
  plugin: string,
): Pick<SourceContext, "enqueue" | "startRun" | "signalRun" | "isRefusal"> {
  const caller: Caller = {
    name: plugin,
    permissions: new Set([
      "jobs:submit",
      "runs:start",
      "runs:signal",
      "runs:change",
      "app_events:emit",
    ]),
  };
  const enter = async <Result>(
    message: SourceMessage | undefined,
    bytes: number,
    call: (operations: Operations) => Promise<Result>,
  ): Promise<Result> => {
    if (typeof message?.key === "string" && message.key !== "")
      return PROCESS_BUDGET.inTurn("brokers", bytes, async () =>
        call(await entrance.enterAs(caller, message.namespace)),
      );
    const problem = "The last argument must be { key }, with a string that identifies the message.";
    throw new AppError("invalid_argument", problem, { field: "key" });
  };
  return {
    isRefusal: (error) =>
      error instanceof AppError &&
      // `home_unknown` is retryable, but counts as a refusal. Otherwise, while the first installation is down, one message for an unknown
      // namespace would block the source here.
      (error.code === "home_unknown" ||
        (!ERRORS[error.code].isRetryable && ERRORS[error.code].http < 500)),
    enqueue: async (job, message) =>
      enter(
        message,
        messageBytesOf(job instanceof Uint8Array ? job : bodyText(job)),
        async (operations) => {
          const event = brokerEventOf(job, message.key);
          if (event !== undefined) return (await operations.appEventEmit(event)).id;
          const given = jobOfBody(job);
          const spec = { ...given, input: escapeOpaque(given.input) };
          const idempotencyKey = spec.idempotencyKey ?? message.key;
          const [submitted] = await operations.submit([
            { ...spec, idempotencyKey, mayLackLimitKey: true },
          ]);
          return submitted?.jobId ?? "";
        },
      ),
    startRun: async (workflow, input, message) =>
      enter(message, messageBytesOf(JSON.stringify(input ?? null)), async (operations) => {
        const request = {
          workflow,
          input: escapeOpaque(JSON.stringify(input ?? null)),
          idempotencyKey: message.key,
          mayLackLimitKey: true,
        };
        return (await operations.runStart(request)).runId;
      }),
    signalRun: async ({ runId, name, payload = null }, message) =>
      enter(message, messageBytesOf(JSON.stringify(payload)), async (operations) => {
        await operations.runSignal(runId, {
          name,
          payload: escapeOpaque(JSON.stringify(payload)),
          id: message.key,
        });
      }),
  };
}

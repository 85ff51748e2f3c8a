/** Sends a signal to a run, or writes it to the outbox. */
import { BatonError } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
import type { SignalRunRequest, StartRunsResponse } from "../gen/baton/v1/workflow.ts";
import { SIGNAL, withFollowUpKeys } from "../jobs/follow-up-keys.ts";
import { submitOnce } from "../jobs/submit-once.ts";
import { refuseTransaction } from "../outbox/misplaced.ts";
import { entryOfSignal } from "../outbox/new-entry.ts";
import {
  hasTransaction,
  writeEntry,
  type InTransaction,
  type OutboxHandle,
} from "../outbox/transaction.ts";
import { checkMessage } from "../transport/check-message.ts";
import type { Calls } from "../transport/services.ts";
import type { CallLimits } from "../transport/unary.ts";
import { encoded } from "../values/client-values.ts";
import type { Runs, RunSignal } from "./runs.ts";
import { callingJob } from "../transport/outage-wait.ts";

export function makeSignal(
  { services, ask, once }: Pick<Calls, "services" | "ask" | "once">,
  limits: CallLimits,
): Runs["signal"] {
  function signal(
    id: string,
    ...rest: [RunSignal, InTransaction] | [RunSignal & InTransaction]
  ): Promise<OutboxHandle>;
  function signal(id: string, given: RunSignal): Promise<void>;
  async function signal(
    runId: string,
    given: RunSignal,
    options?: InTransaction,
  ): Promise<OutboxHandle | void> {
    if (Reflect.get(Object(given), "name") === undefined) {
      const message = "a signal needs a name, as in runs.signal(id, { name, payload })";
      throw new BatonError("invalid_argument", message, { field: "name" });
    }
    const { name, payload = null, id = "", ...others } = given;
    const request = {
      runId,
      name,
      payload: jsonText("payload", payload),
      signalId: id,
      startedBy: callingJob(),
    };
    const within = [options, others].find(hasTransaction);
    const { codec, namespace } = services.connection;
    if (within !== undefined) {
      checkMessage(request);
      return withFollowUpKeys(SIGNAL, { namespace, isInOutbox: true }, [request], async (keyed) =>
        writeEntry(
          services.connection,
          within.tx,
          entryOfSignal(await encoded(keyed(request), codec), namespace),
        ),
      );
    }
    for (const one of [options, others]) refuseTransaction("signal", one);
    const send = (sealed: SignalRunRequest): Promise<unknown> => {
      if (id !== "") return ask(services.runs.signal, sealed);
      if (limits.beginOutageWait?.() === undefined) return once(services.runs.signal, sealed);
      // Inside a handler, a signal is retried through an outage. It has no id, so only a receipt can prevent a second delivery.
      const call = {
        method: services.runs.signal,
        request: sealed,
        items: [{ idempotencyKey: "" }],
      };
      const responseOf = ({ runs }: StartRunsResponse) => (runs.length > 0 ? {} : undefined);
      return submitOnce(services, { ...call, recover: services.runs.recover, responseOf }, limits);
    };
    await withFollowUpKeys(SIGNAL, { namespace }, [request], (keyed) =>
      services.values.sendOne(keyed(request), send),
    );
    return undefined;
  }
  return signal;
}

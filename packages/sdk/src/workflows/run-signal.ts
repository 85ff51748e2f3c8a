/** Sends a signal to a run, or writes it to the outbox. */
import { BatonError } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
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
import { encoded } from "../values/client-values.ts";
import type { Runs, RunSignal } from "./runs.ts";

export function makeSignal({
  services,
  ask,
  once,
}: Pick<Calls, "services" | "ask" | "once">): Runs["signal"] {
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
    const request = { runId, name, payload: jsonText("payload", payload), signalId: id };
    const within = [options, others].find(hasTransaction);
    if (within !== undefined) {
      checkMessage(request);
      const { codec, namespace } = services.connection;
      return writeEntry(
        services.connection,
        within.tx,
        entryOfSignal(await encoded(request, codec), namespace),
      );
    }
    for (const one of [options, others]) refuseTransaction("signal", one);
    await services.values.sendOne(request, (sealed) =>
      (id === "" ? once : ask)(services.runs.signal, sealed),
    );
    return undefined;
  }
  return signal;
}

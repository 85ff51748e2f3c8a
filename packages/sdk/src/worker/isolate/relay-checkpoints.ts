/** The checkpoints of an isolated attempt pass through its worker, which has the connection and the codec. */
import { BatonError } from "../../base/errors.ts";
import { LeaseLost } from "../../jobs/control-errors.ts";
import type { Attempt } from "../attempt.ts";
import type { CheckpointStore } from "../job-checkpoint.ts";
import { messageOf } from "../job-error.ts";
import type { FromProcess, ToProcess } from "./messages.ts";

type Request = Extract<FromProcess, { readonly kind: "checkpoint" }>;

/** In the attempt's process. */
export function relayedCheckpoints(send: (request: Request) => void): CheckpointStore {
  let count = 0;
  const ask = (attempt: Attempt, json?: string): Promise<string | undefined> =>
    new Promise((resolve, reject) => {
      const ticket = (count += 1);
      const listen = (told: ToProcess): void => {
        if (told.kind !== "checkpoint" || told.ticket !== ticket) return;
        process.off("message", listen);
        attempt.keySuffix ??= told.keySuffix;
        if (told.refusal === undefined) return resolve(told.json);
        const { code, message } = told.refusal;
        reject(code === "stale_lease" ? new LeaseLost(message) : new BatonError(code, message));
      };
      process.on("message", listen);
      send({ kind: "checkpoint", ticket, json });
    });
  return { load: ask, save: async (attempt, json) => void (await ask(attempt, json)) };
}

/** In the worker. Never rejects. */
export async function answerCheckpoint(
  store: CheckpointStore,
  attempt: Attempt,
  { kind, ticket, json }: Request,
): Promise<ToProcess> {
  try {
    if (json === undefined)
      return { kind, ticket, json: await store.load(attempt), keySuffix: attempt.keySuffix };
    await store.save(attempt, json);
    return { kind, ticket };
  } catch (error) {
    const own = error instanceof BatonError ? error.code : "internal";
    const code = error instanceof LeaseLost ? "stale_lease" : own;
    return { kind, ticket, refusal: { code, message: messageOf(error) } };
  }
}

/** Gives a handler's calls through the fetch client the automatic keys of jobs/follow-up-keys.ts. Otherwise its retry would repeat them. */
import { BatonError } from "../base/errors.ts";
import { callingFollowUps } from "../portable/calling-handler.ts";

const CHANGING = ["delay", "delayMs", "runAt", "deadline", "deadlineMs", "priority", "requestId"];

/** Leaves out the options that can differ between two attempts of the same call. */
export function lasting<Options extends object>(options: Options): Options {
  const copy = { ...options };
  for (const name of CHANGING) Reflect.deleteProperty(copy, name);
  return copy;
}

/**
 * Calls `send` with the given key, or with an automatic one. Outside of a handler, there is none.
 *
 * @param content the parts of the call that are the same in every attempt
 */
export async function withFollowUpKey<Answer>(
  kind: string,
  given: string | undefined,
  content: () => string | Promise<string>,
  send: (key: string | undefined) => Promise<Answer>,
): Promise<Answer> {
  const followUps = given === undefined ? callingFollowUps() : undefined;
  if (followUps === undefined) return send(given);
  const taken = followUps.take(`fetch ${kind}`, new TextEncoder().encode(await content()), false);
  return send(taken.key).catch((error: unknown) => {
    // The call may have taken effect, so the next equal one gets its key. An ask without a reply was delivered, and the next is a new one.
    if (!(error instanceof BatonError && error.code === "no_reply")) taken.giveBack();
    throw error;
  });
}
